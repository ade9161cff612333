// The part of the script that keeps the store's time, `now`. The server only offers its wall clock, which can be set. The
// script notices such a step by the proxies' monotonic clocks, and then keeps its own time running evenly. It returns to the
// server's time by a hundredth, because stored times are dates.

export const clock = /* lua */ `
local MIN_STEP_MS, SLEW = 2000, 0.01

local time = redis.call('TIME')
-- Stored leases are in this time.
local serverNow = time[1] * 1000 + math.floor(time[2] / 1000)
local now = serverNow - math.floor(totals.clockLead)

-- request.now is absent until the proxy has had a reply, and is too early if the proxy's machine has slept.
local expected = math.max(request.now or 0, totals.lastTick)
if now < expected - MIN_STEP_MS or (request.now and now > expected + MIN_STEP_MS) then
  now, totals.clockLead, totals.lastTick = expected, serverNow - expected, expected
  for _, node in ipairs(call('ZRANGEBYSCORE', 'nodes', '(0', '+inf')) do
    call('ZADD', 'nodes', serverNow + request.leaseMs, node)
  end
end

local function tickClock()
  local limit = math.max(0, now - totals.lastTick) * SLEW
  totals.clockLead = totals.clockLead - math.max(-limit, math.min(limit, totals.clockLead))
  totals.lastTick = math.max(totals.lastTick, now)
end
`;
