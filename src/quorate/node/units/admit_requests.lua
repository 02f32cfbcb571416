-- An action for HAProxy: holds a client's request until it fits into the shares of its backend's threads.
--
--     http-request lua.admit THREADS SECONDS MOST
--
-- THREADS is the `maxconn` of each server. A request waits for SECONDS at most, and not at all if MOST of its source
-- wait already. `txn.streamed` says that its body is still arriving. An admitted request gets the variables `txn.all`
-- and `txn.own`: the keys under which the caller must track it in the frontend's table. HAProxy ends that tracking
-- however a request ends, which Lua can't.
--
-- HAProxy's own queue can't keep threads free. Separate backends could, but each would leave the others' threads idle.

local ALL, ONE_SOURCE = { any = 5 / 6, streamed = 1 / 2 }, { any = 2 / 3, streamed = 1 / 3 }
local PAUSE = { whole = 50, streamed = 250 } -- milliseconds

local second, paused = 0, {}

-- By key: the milliseconds of the pauses that began in this second. Each waiting request adds up to 1000.
local function pauses()
    local now = core.now().sec
    if now ~= second then
        second, paused = now, {}
    end
    return paused
end

core.register_action("admit", { "http-req" }, function(transaction, threads, seconds, most)
    local frontend, backend = transaction.f:fe_name(), transaction.f:be_name()
    local all, own = backend .. " ", backend .. " " .. transaction.f:src() .. " "
    local kind = transaction:get_var("txn.streamed") and "streamed" or "whole"
    local key, last = own .. kind, core.now().sec + tonumber(seconds)

    local function fits(prefix, shares)
        local total = tonumber(threads) * math.max(1, transaction.f:nbsrv(backend))
        local whole = transaction.c:table_conn_cur(prefix .. "whole", frontend) or 0
        local streamed = transaction.c:table_conn_cur(prefix .. "streamed", frontend) or 0
        return whole + streamed + 1 <= math.max(1, total * shares.any)
            and (kind == "whole" or streamed + 1 <= math.max(1, total * shares.streamed))
    end

    if pauses()[key] then -- or new requests would take each free thread before those that wait
        core.msleep(PAUSE[kind])
    end
    while not (fits(own, ONE_SOURCE) and fits(all, ALL)) do
        local sum = (pauses()[key] or 0) + PAUSE[kind]
        if sum > 1000 * tonumber(most) or second > last then
            return
        end
        paused[key] = sum
        core.msleep(PAUSE[kind])
    end
    transaction:set_var("txn.all", all .. kind)
    transaction:set_var("txn.own", key)
    transaction:set_var("txn.admitted", core.now().sec)
end, 3)

-- A second action: answers with the status 408 and a body in JSON, if the server has had the request for SECONDS.
--
--     tcp-response content lua.overdue SECONDS BODY if WAIT_END
--
-- The condition also holds as soon as a server has failed. HAProxy has its own answer for that.
core.register_action("overdue", { "tcp-res" }, function(transaction, seconds, body)
    if core.now().sec >= transaction:get_var("txn.admitted") + tonumber(seconds) - 1 then
        transaction:done({ status = 408, headers = { ["content-type"] = { "application/json" } }, body = body })
    end
end, 2)
