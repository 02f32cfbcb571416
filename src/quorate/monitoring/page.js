// Replaces the parts that have changed, so that the scroll position and a selection stay.
async function refresh() {
  if (!document.hidden) {
    let isLost = false;
    try {
      const answer = await fetch(".", { signal: AbortSignal.timeout(5000) });
      const page = new DOMParser().parseFromString(await answer.text(), "text/html");
      for (const name of ["header", "main"]) {
        const [old, fresh] = [document.querySelector(name), page.querySelector(name)];
        if (old.outerHTML !== fresh.outerHTML) old.replaceWith(fresh);
      }
      document.title = page.title;
    } catch {
      isLost = true;
    }
    document.getElementById("lost").hidden = !isLost;
  }
  setTimeout(refresh, 2000);
}
setTimeout(refresh, 2000);
