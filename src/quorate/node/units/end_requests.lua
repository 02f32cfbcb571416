-- A task for HAProxy: ends the HTTP requests to servers that are down. Their clients would wait for `timeout server`.
--
--     setenv QUORATE_CONNECT SECONDS
--     lua-load end_requests.lua
--
-- SECONDS is `timeout connect`. The task waits that long, so requests that are still connecting go to another server
-- first. HAProxy's `on-marked-down shutdown-sessions` would end them, too.

local connect = tonumber(os.getenv("QUORATE_CONNECT"))

local function end_requests(server)
    local state = server:get_stats()
    if state.scur > 0 and state.status:find("^DOWN") and state.lastchg > connect then
        server:shut_sess()
    end
end

core.register_task(function()
    while true do
        core.sleep(1)
        for _, backend in pairs(core.backends) do
            if backend:get_mode() == "http" then
                for _, server in pairs(backend.servers) do
                    end_requests(server)
                end
            end
        end
    end
end)
