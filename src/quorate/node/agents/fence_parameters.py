"""The parameters and the time limit of `fence_any`. Pure, so that the design can use them."""

AGENT, DEVICE, OPTIONS_FILE, CA_FILE = "quorate_agent", "quorate_device", "quorate_options_file", "quorate_ca_file"
PARAMETERS = {
    AGENT: "The agent of fence-agents",
    DEVICE: "The name of this device",
    OPTIONS_FILE: "A file with further options, which are secret",
    CA_FILE: "The certificates that fence_redfish trusts",
}


def switching_limit(timeout: int, wait: int) -> int:
    """Seconds for "off" or "on": one time-out for the request, and one for the change."""
    return 2 * timeout + wait
