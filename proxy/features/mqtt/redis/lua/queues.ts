// The part of the script that handles the messages of one session. A message waits in `queue:ID`, moves to
// `inflight:ID` when it gets a packet identifier, and is deleted when the client has acknowledged it. A proxy only ever
// holds copies.

import { SHORT_QUEUE } from '../../store/budget.ts';

export const queues = /* lua */ `
-- These bound what a proxy holds for a client that does not read.
local MAX_INFLIGHT, MAX_INFLIGHT_BYTES = 1000, 1024 * 1024
-- A connected client that is further behind has a backlog.
local BACKLOG_BYTES = 256 * 1024

-- One message removes at most this many from a queue. If that is not enough, the next messages remove the rest.
local MAX_EVICTED = 1000

local function isExpired(entry) return entry.expiresAt and entry.expiresAt <= now end

local function charge(session, entry, sign)
  session.count, session.bytes = session.count + sign, session.bytes + sign * entry.size
  if session.count == 0 then session.hasMissed = nil end
  add('queuedMessages', sign)
  refer(entry.message, sign)
end

local function transmit(session, entry, packetId, dup)
  if entry.released then
    return tell(session.node, { kind = 'release', connection = session.connection, packetId = packetId })
  end
  return tell(session.node, {
    kind = 'deliver', connection = session.connection, packetId = packetId, dup = dup,
    qos = entry.qos, retain = entry.retain, identifiers = entry.identifiers,
  }, entry.message)
end

local function canSend(session)
  return session.node and session.inflight < math.min(session.receiveMaximum, MAX_INFLIGHT)
    and session.inflightBytes < MAX_INFLIGHT_BYTES
end

local function launch(session, entry)
  session.sent = session.sent + 1
  entry.order = session.sent
  local text = cjson.encode(entry)
  repeat
    session.packetId = session.packetId % 65535 + 1
  until call('HSETNX', 'inflight:' .. session.id, session.packetId, text) == 1
  if transmit(session, entry, session.packetId) then
    session.inflight, session.inflightBytes = session.inflight + 1, session.inflightBytes + entry.size
  else
    call('HDEL', 'inflight:' .. session.id, session.packetId)
    charge(session, entry, -1)
  end
end

local function takeWaiting(session)
  local text = session.count > session.inflight and call('LPOP', 'queue:' .. session.id)
  return text and cjson.decode(text)
end

local function sendWaiting(session)
  while canSend(session) do
    local entry = takeWaiting(session)
    if not entry then return end
    if isExpired(entry) then
      charge(session, entry, -1)
      drop('expired')
      if commandsLeft <= 0 then return postpone(session) end
    else
      launch(session, entry)
    end
  end
end

local function inflightOf(session)
  local entries = {}
  for packetId, text in each(call('HGETALL', 'inflight:' .. session.id)) do
    local entry = cjson.decode(text)
    entry.packetId = tonumber(packetId)
    table.insert(entries, entry)
  end
  table.sort(entries, function(a, b) return a.order < b.order end)
  return entries
end

local function exceedsQueue(session, size)
  return session.count >= limits.maxQueuedMessages or (session.count > 0 and session.bytes + size > limits.maxQueuedBytes)
end

-- Whether a session with a full queue misses a message instead of refusing it. Older scripts ignore 'hasMissed'.
local function mayMiss(session)
  return limits.skipsAbsent and (not session.node or session.hasMissed)
end

-- As shareOfAbsent() in store/budget.ts.
local function shareOfAbsent(length, bytes)
  local load = math.min(1, math.max(length / ${SHORT_QUEUE.messages}, bytes / (limits.maxSessionBytes * ${SHORT_QUEUE.part})))
  return SHARES.shortQueue - load * (SHARES.shortQueue - SHARES.backlog)
end

-- 'planned' are the bytes that other queues are about to take for the same message.
local function isFull(session, size, planned)
  if exceedsQueue(session, size) then return true end
  if not session.node then
    if hasRoom(size, SHARES.backlog) then return false end
    return not hasRoom(size + (planned or 0), shareOfAbsent(session.count, session.bytes + size))
  end
  local share = limits.skipsAbsent and not session.hasMissed and SHARES.connectedBacklog or SHARES.backlog
  return session.bytes + session.count * ENTRY_BYTES > BACKLOG_BYTES and not hasRoom(size, share)
end

-- Removes expired messages from the head of a full queue, and with 'evict' any others. Returns whether there is room.
local function makeRoom(session, size, evict, planned)
  local freed, least = 0, session.count - MAX_EVICTED
  -- When the store as a whole is short of room, a queue gives up no more than it is about to get.
  while session.count > least and (exceedsQueue(session, size) or (freed < size and isFull(session, size, planned))) do
    local text = call('LINDEX', 'queue:' .. session.id, 0)
    local entry = text and cjson.decode(text)
    if not entry or not (evict or isExpired(entry)) then return false end
    call('LPOP', 'queue:' .. session.id)
    freed = freed + entry.size
    charge(session, entry, -1)
    drop(isExpired(entry) and 'expired' or 'queueFull')
  end
  return true
end

local function deliver(session, entry)
  if entry.qos == 0 then
    if not session.node then return end
    if parcelFor(session.node).bytes > MAX_INBOX_BYTES then return drop('queueFull') end
    return transmit(session, entry, 0)
  end
  local isNext = session.count == session.inflight and canSend(session)
  charge(session, entry, 1)
  if isNext then launch(session, entry) else call('RPUSH', 'queue:' .. session.id, cjson.encode(entry)) end
end

local function acknowledge(session, packetId)
  local text = call('HGET', 'inflight:' .. session.id, packetId)
  if not text then return end
  local entry = cjson.decode(text)
  call('HDEL', 'inflight:' .. session.id, packetId)
  session.inflight, session.inflightBytes = session.inflight - 1, session.inflightBytes - entry.size
  charge(session, entry, -1)
  sendWaiting(session)
end

local function markReleased(session, packetId)
  local text = call('HGET', 'inflight:' .. session.id, packetId)
  local entry = text and cjson.decode(text)
  if not entry or entry.qos ~= 2 then return false end
  entry.released = true
  call('HSET', 'inflight:' .. session.id, packetId, cjson.encode(entry))
  return true
end
`;
