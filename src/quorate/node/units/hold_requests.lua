-- An action for HAProxy: holds a request while its backend has no server, and passes it on as soon as there is one.
--
--     http-request lua.hold SECONDS if { nbsrv eq 0 }
--
-- The seconds count from the beginning of the outage. Later requests get the status 503 at once, so they don't pile up
-- while a service stays down.

core.register_action("hold", { "http-req" }, function(transaction, seconds)
    local name = transaction.f:be_name()
    while transaction.f:nbsrv(name) == 0 and core.backends[name]:get_stats().lastchg < tonumber(seconds) do
        core.msleep(200)
    end
end, 1)
