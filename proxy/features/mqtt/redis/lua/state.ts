// The first part of the store's script: keys, counters, message bodies, and events for proxies.
// docs/operations/mqtt-storage.md lists the keys. They are a released format: a change that an older script would misread needs a
// new `FORMAT` and a migration.

import { SHARES } from '../../store/budget.ts';

const FORMAT = '1';

export const state = /* lua */ `
local prefix = string.sub(KEYS[1], 1, -#'state' - 1)
local request = cjson.decode(ARGV[1])
local me, limits = request.node, request.limits

-- The server does nothing else during a script, so long jobs stop after this many commands and continue in the next.
local commandsLeft = 10000
-- Other work is counted in commands too, such as this many bytes of a topic or filter.
local BYTES_PER_COMMAND = 256
-- A long job reads this many entries at a time.
local SCAN_COUNT = 32
local function spend(commands) commandsLeft = commandsLeft - commands end

local function call(command, key, ...)
  commandsLeft = commandsLeft - 1 - math.floor(#key / BYTES_PER_COMMAND)
  return redis.call(command, prefix .. key, ...)
end

local function each(flat)
  local at = -1
  return function()
    at = at + 2
    return flat[at], flat[at + 1]
  end
end

local totals = {
  sequence = 0, subscriptions = 0, queuedMessages = 0,
  messageBytes = 0, retainedBytes = 0, willBytes = 0, subscriptionBytes = 0,
  clockLead = 0, lastTick = 0, appliedExpiry = -1,
}
local storedTotals = {}
for name, value in each(call('HGETALL', 'state')) do
  if name == 'format' and value ~= '${FORMAT}' then
    return redis.error_reply('the stored data has format ' .. value .. ', and this proxy reads format ${FORMAT}; upgrade the proxy')
  end
  if totals[name] then totals[name], storedTotals[name] = tonumber(value), tonumber(value) end
end
if not request.joining and tonumber(call('ZSCORE', 'nodes', me) or 0) == 0 then
  return redis.error_reply('the lease of this proxy has expired, or the data was deleted')
end

-- A server at its maxmemory refuses only the first write of a script. A deletion goes first then, so that subscribers
-- can still empty their queues, and everything that would add data is refused below.
local probe = redis.pcall('HSETNX', KEYS[1], 'format', '${FORMAT}')
local outOfMemory = type(probe) == 'table'
if outOfMemory then
  if not string.find(probe.err, 'OOM', 1, true) then return probe end
  call('HDEL', 'state', 'unused')
end

local function add(name, amount) totals[name] = totals[name] + amount end

local function nextSequence()
  add('sequence', 1)
  return totals.sequence
end

-- What a place in a queue costs besides the body.
local ENTRY_BYTES = 128
-- The shares of maxSessionBytes (store/budget.ts).
local SHARES = cjson.decode('${JSON.stringify(SHARES)}')

local function queuedBytes()
  return totals.messageBytes - totals.retainedBytes - totals.willBytes + totals.queuedMessages * ENTRY_BYTES
end

local function sessionBytes() return queuedBytes() + totals.willBytes + totals.subscriptionBytes end

local function hasRoom(bytes, share) return sessionBytes() + bytes <= limits.maxSessionBytes * share end

local function admitsState(bytes, share) return not outOfMemory and hasRoom(bytes, share) end

-- The share up to which a session is admitted, and gets new subscriptions.
local function shareOfSession(expirySeconds, isReturning)
  return expirySeconds == 0 and SHARES.clean or isReturning and SHARES.returning or SHARES.newcomer
end

local drops = {}
local function drop(reason) drops[reason] = (drops[reason] or 0) + 1 end

-- A body is stored once, however many queues refer to it. References are counted here and written by saveMessages.
local bodies, isNew, references, storedReferences = {}, {}, {}, {}

local function newMessage(body)
  local id = nextSequence()
  bodies[id], isNew[id] = body, true
  return id
end

local function bodyOf(id)
  bodies[id] = bodies[id] or call('HGET', 'messages', id)
  return bodies[id]
end

local function refer(id, change)
  if not references[id] then
    storedReferences[id] = isNew[id] and 0 or tonumber(call('HGET', 'references', id) or 0)
    references[id] = storedReferences[id]
  end
  local before = references[id]
  references[id] = before + change
  if before == 0 or references[id] == 0 then
    add('messageBytes', change * (bodies[id] and #bodies[id] or call('HSTRLEN', 'messages', id)))
  end
end

local function saveMessages()
  for id, count in pairs(references) do
    if count > 0 then
      if isNew[id] then call('HSET', 'messages', id, bodies[id]) end
      if count ~= storedReferences[id] then call('HSET', 'references', id, count) end
    elseif not isNew[id] then
      call('HDEL', 'messages', id)
      call('HDEL', 'references', id)
    end
  end
end

-- Each proxy gets one parcel from a run of the script: a line of JSON, followed by the bodies that its events name.
local parcels = {}
local MAX_INBOX_BYTES = 32 * 1024 * 1024

local function parcelFor(node)
  parcels[node] = parcels[node]
    or { events = {}, sizes = {}, bodies = {}, places = {}, bytes = tonumber(call('HGET', 'inbox-bytes', node) or 0) }
  return parcels[node]
end

local function tell(node, event, messageId)
  local parcel = parcelFor(node)
  if messageId and not parcel.places[messageId] then
    local body = bodyOf(messageId)
    -- Only eviction or a person removes a body that is still referred to.
    if not body then return false end
    parcel.places[messageId] = #parcel.bodies
    table.insert(parcel.bodies, body)
    table.insert(parcel.sizes, #body)
    parcel.bytes = parcel.bytes + #body
  end
  event.body = messageId and parcel.places[messageId]
  table.insert(parcel.events, event)
  spend(1)
  return true
end

-- Returns the parcels for the calling proxy, oldest first.
local function exchangeParcels()
  local mine = call('LRANGE', 'inbox:' .. me, 0, -1)
  if #mine > 0 then
    call('UNLINK', 'inbox:' .. me)
    call('HDEL', 'inbox-bytes', me)
  end
  for node, parcel in pairs(parcels) do
    if #parcel.events > 0 then
      local text = cjson.encode({ events = parcel.events, sizes = parcel.sizes[1] and parcel.sizes })
        .. '\\n' .. table.concat(parcel.bodies)
      if node == me then
        table.insert(mine, text)
      elseif call('ZSCORE', 'nodes', node) then
        call('HINCRBY', 'inbox-bytes', node, #text)
        if call('RPUSH', 'inbox:' .. node, text) == 1 then call('PUBLISH', 'wake:' .. node, '') end
      end
    end
  end
  return mine
end

-- Sessions are read once, changed in place, and written by saveState.
local sessions, storedSessions = {}, {}

local function sessionOf(id)
  if sessions[id] == nil then
    storedSessions[id] = call('GET', 'session:' .. id)
    sessions[id] = storedSessions[id] and cjson.decode(storedSessions[id])
  end
  return sessions[id]
end

-- A session that has ended remains until its subscriptions and messages are removed.
local function liveSession(id)
  local session = sessionOf(id)
  return session and not session.ended and session
end

-- Whether this run leaves work for the next sweep.
local unfinished = false

local function postpone(session)
  unfinished = true
  call('SADD', 'postponed', session.id)
end

local function saveState()
  for id, session in pairs(sessions) do
    local text = session and cjson.encode(session)
    if text and text ~= storedSessions[id] then call('SET', 'session:' .. id, text) end
  end
  for name, value in pairs(totals) do
    if value ~= storedTotals[name] then call('HSET', 'state', name, value) end
  end
end
`;
