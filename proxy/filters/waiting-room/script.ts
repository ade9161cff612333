// The Lua script that makes every decision of a sale, in Redis and by its clock. store.ts calls it.
//
//                  joins            its turn comes          claims
//      unknown ───────────▶ queue ─────────────────▶ called ───────▶ sessions, and holders if there are places
//         ▲                                            │               │
//         └──────────────── lapses ────────────────────┘               └─▶ the session ends, and the place stays
//
// Tickets count from 1. `tail` is the last one issued, and `turn` the last one called. A called customer reserves a
// place until the turn lapses, so nobody behind can take it. Every operation may be repeated, because a reply can be lost.

import { roomLimits } from './limits.ts';

export const keyNames = ['state', 'tickets', 'queue', 'called', 'holders', 'sessions'] as const;

/** A visit's outcome is one of these, or else the customer's ticket. */
export const outcomes = { early: 0, admitted: -1, newlyAdmitted: -2, soldOut: -3, next: -4, full: -5 } as const;

/** The most turns, lapses or sessions that one run handles, so that Redis stays responsive. */
export const stepSize = 2000;

export const script = /* lua */ `
local state, tickets, queue, called, holders, sessions = unpack(KEYS)
local request = cjson.decode(ARGV[1])
local places, perMinute, memory = request.places, request.perMinute, request.memory
local call = redis.call
local time = call('TIME')
local nowUs = time[1] * 1000000 + time[2]
local now = math.floor(nowUs / 1000)
local function digits(number) return string.format('%.0f', number) end

if call('EXISTS', state) == 0 then
  -- The other keys are useless without the counters.
  call('UNLINK', unpack(KEYS))
  call('HSET', state, 'epoch', request.epoch, 'secret', request.secret, 'created', now)
end
local counters = { 'created', 'tail', 'turn', 'claimed', 'calls', 'claims', 'refilled', 'activity' }
local sale = {}
for index, value in ipairs(call('HMGET', state, unpack(counters))) do sale[counters[index]] = tonumber(value) or 0 end
local epoch, secret = unpack(call('HMGET', state, 'epoch', 'secret'))

-- Places that the proxy remembers are never given away again. Those of a lost epoch add to the new epoch's.
local isLost = false
if memory and memory.epoch ~= epoch then
  isLost = true
  local field = 'lost ' .. memory.epoch
  local missing = memory.claimed - (tonumber(call('HGET', state, field)) or 0)
  if missing > 0 then
    call('HSET', state, field, memory.claimed)
    sale.claimed = sale.claimed + missing
  end
elseif memory and (memory.claimed > sale.claimed or memory.tail > sale.tail) then
  isLost = true
  sale.claimed = math.max(sale.claimed, memory.claimed)
end

-- Turns are called at the rate. A lapsed turn is given back, so claims have a bucket of their own, which absorbs the
-- bunching of customers' polls and still bounds the admissions.
local elapsed = math.max(0, now - sale.refilled)
local function refill(tokens, seconds)
  if not perMinute then return ${roomLimits.customers} end
  return math.min(math.max(1, perMinute * seconds / 60), tokens + elapsed * perMinute / 60000)
end
sale.calls, sale.claims, sale.refilled = refill(sale.calls, 2), refill(sale.claims, 10), now

local function olderThan(key, score) return call('ZRANGEBYSCORE', key, '-inf', digits(score), 'LIMIT', 0, ${stepSize}) end
for _, id in ipairs(olderThan(called, now - ${roomLimits.turnMs})) do
  call('ZREM', called, id)
  call('HDEL', tickets, id)
  sale.calls = sale.calls + 1
end
local endedUs = nowUs - request.sessionMs * 1000
for _, id in ipairs(olderThan(sessions, endedUs)) do call('ZREM', sessions, id) end

-- Scores of sessions are the times of their last requests. They are unique, so that proxies can read on from one.
local function renew(id)
  sale.activity = math.max(nowUs, sale.activity + 1)
  call('ZADD', sessions, digits(sale.activity), id)
  if places then call('SADD', holders, id) end
end
for _, id in ipairs(request.renewals) do renew(id) end
sale.claimed = math.max(sale.claimed, call('SCARD', holders))

local opensIn = math.max(0, (request.opensAt or 0) - now)
local isCalling = opensIn == 0 and not (places and now < sale.created + ${roomLimits.graceMs} and now >= sale.created)
local function isSoldOut() return places ~= nil and sale.claimed >= places end

local function callTurns()
  if not isCalling then return end
  local free = places and places - sale.claimed - call('ZCARD', called) or math.huge
  for _ = 1, math.min(sale.tail - sale.turn, math.floor(sale.calls), free, ${stepSize}) do
    sale.turn, sale.calls = sale.turn + 1, sale.calls - 1
    local id = call('HGET', queue, sale.turn)
    call('HDEL', queue, sale.turn)
    if id then call('ZADD', called, now, id) end
  end
end

local function place(id, ticket)
  call('HSET', tickets, id, ticket)
  call('HSET', queue, ticket, id)
end

-- Before the opening, a newcomer swaps tickets with a random customer, so the queue is always a fair shuffle.
local function join(id, random)
  sale.tail = sale.tail + 1
  local ticket = sale.tail
  if opensIn > 0 then
    ticket = sale.turn + 1 + math.floor(random * (sale.tail - sale.turn))
    local other = call('HGET', queue, ticket)
    if other then place(other, sale.tail) end
  end
  place(id, ticket)
  return ticket
end

local function admit(id)
  if sale.claims < 1 or call('ZCARD', sessions) >= ${roomLimits.customers} then return false end
  sale.claims = sale.claims - 1
  renew(id)
  return true
end

local function visit(id, random)
  if (tonumber(call('ZSCORE', sessions, id)) or 0) > endedUs then
    renew(id)
    return ${outcomes.admitted}
  end
  -- A customer whose session has ended keeps the place, and only waits for the rate.
  if places and call('SISMEMBER', holders, id) == 1 then
    if opensIn > 0 then return ${outcomes.early} end
    if not admit(id) then return ${outcomes.next} end
    sale.calls = sale.calls - 1
    return ${outcomes.newlyAdmitted}
  end
  if isSoldOut() then return ${outcomes.soldOut} end
  local ticket = tonumber(call('HGET', tickets, id))
  if not ticket then
    if call('HLEN', tickets) >= ${roomLimits.customers} then return ${outcomes.full} end
    ticket = join(id, random)
    callTurns()
  end
  if opensIn > 0 then return ${outcomes.early} end
  if ticket > sale.turn then return ticket end
  if not admit(id) then
    call('ZADD', called, now, id)
    return ${outcomes.next}
  end
  call('ZREM', called, id)
  call('HDEL', tickets, id)
  if places then sale.claimed = sale.claimed + 1 end
  return ${outcomes.newlyAdmitted}
end

callTurns()
local visits = {}
for index, pair in ipairs(request.visits) do visits[index] = visit(pair[1], pair[2]) end

local fields = {}
for _, name in ipairs(counters) do
  fields[#fields + 1] = name
  fields[#fields + 1] = sale[name]
end
call('HSET', state, unpack(fields))
for _, key in ipairs(KEYS) do call('PEXPIRE', key, ${roomLimits.keepMs}) end

local since = digits(math.max(endedUs, isLost and 0 or request.cursor))
return {
  epoch, secret, isLost and 1 or 0, nowUs, opensIn, sale.tail, sale.turn, sale.claimed,
  call('HLEN', tickets), call('ZCARD', sessions), visits,
  call('ZRANGEBYSCORE', sessions, '(' .. since, '+inf', 'WITHSCORES', 'LIMIT', 0, ${stepSize}),
}
`;
