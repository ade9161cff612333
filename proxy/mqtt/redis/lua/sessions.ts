// The script's part for the life of a session: connections, takeover, wills, expiry, and the clients of a dead proxy.

export const sessions = /* lua */ `
-- The server does nothing else while it moves these messages.
local MAX_HANDED_OVER = 10000

local function takeWill(session)
  local will = session.will
  if not will then return end
  session.will = nil
  call('ZREM', 'will-times', session.id)
  add('willBytes', -will.size)
  return will
end

local function cancelWill(session)
  local will = takeWill(session)
  if will then refer(will.message, -1) end
end

local function fireWill(session)
  local will = takeWill(session)
  if not will then return end
  will.clientId, will.username, will.address = session.id, session.username, session.address
  will.sequence = totals.sequence
  call('RPUSH', 'due-wills', cjson.encode(will))
end

-- A will runs through a pipeline, so a proxy has to publish it.
local function claimWills()
  for _ = 1, 500 do
    local text = call('LPOP', 'due-wills')
    if not text then return end
    local will = cjson.decode(text)
    will.kind = 'will'
    tell(me, will, will.message)
    refer(will.message, -1)
  end
end

-- Another member of the group gets the message, unless its delivery with QoS 2 has begun (4.8.2).
local function handOver(entry, mustBeReady)
  if not entry.share or (entry.order and entry.qos == 2) then return false end
  local session, options = chooseMember(entry.share, entry.size)
  if not session or (mustBeReady and (not session.node or isFull(session, entry.size))) then return false end
  deliver(session, {
    message = entry.message, size = entry.size, expiresAt = entry.expiresAt, share = entry.share, retain = entry.retain,
    qos = math.min(entry.qos, options.qos), identifiers = options.identifier and { options.identifier },
  })
  return true
end

local function isMember(session)
  for _, written in ipairs(call('HKEYS', 'subscriptions:' .. session.id)) do
    if string.sub(written, 1, 7) == '$share/' then return true end
  end
end

-- Connected members take over the shared messages that wait for a client that has left.
local function handOverWaiting(session)
  if session.count == session.inflight or not isMember(session) then return end
  local key, before = 'queue:' .. session.id, session.count
  for at, text in ipairs(call('LRANGE', key, 0, MAX_HANDED_OVER - 1)) do
    local entry = cjson.decode(text)
    if handOver(entry, true) then
      charge(session, entry, -1)
      call('LSET', key, at - 1, '')
    end
  end
  if session.count < before then call('LREM', key, before - session.count, '') end
end

local function discard(session)
  local id = session.id
  fireWill(session)
  for _, written in ipairs(call('HKEYS', 'subscriptions:' .. id)) do unsubscribe(session, written) end
  local entries = inflightOf(session)
  for _, text in ipairs(call('LRANGE', 'queue:' .. id, 0, -1)) do table.insert(entries, cjson.decode(text)) end
  for _, entry in ipairs(entries) do
    if not entry.released and not handOver(entry) then drop('sessionEnded') end
    charge(session, entry, -1)
  end
  for _, kind in ipairs({ 'session:', 'queue:', 'inflight:', 'held:' }) do call('UNLINK', kind .. id) end
  call('ZREM', 'sessions', id)
  call('ZREM', 'session-expiry', id)
  sessions[id], storedSessions[id] = false, false
end

-- With a reason, the proxy that has the connection is told to close it.
local function detach(session, reason)
  if reason then tell(session.node, { kind = 'end', connection = session.connection, reason = reason }) end
  call('SREM', 'clients:' .. session.node, session.id)
  session.node, session.connection = nil, nil
  if session.expirySeconds == 0 then return discard(session) end
  handOverWaiting(session)
  session.expiresAt = now + session.expirySeconds * 1000
  call('ZADD', 'session-expiry', session.expiresAt, session.id)
  if session.will and session.will.delaySeconds > 0 then
    call('ZADD', 'will-times', now + session.will.delaySeconds * 1000, session.id)
  else
    fireWill(session)
  end
end

local function terminate(session, reason)
  if session.node then detach(session, reason) end
  if sessions[session.id] then discard(session) end
end

local function open(wish)
  local id, previous = wish.clientId, sessionOf(wish.clientId)
  local isUser = previous and (previous.username == wish.username or previous.username == (wish.alias or wish.username))
  local isOwner = isUser and previous.commonName == wish.commonName
  if wish.sparesOthers and previous and not isOwner and (previous.node or previous.expiresAt > now) then
    return 'ofAnotherUser'
  end
  if not previous and (not admitsNewcomer(0) or call('ZCARD', 'sessions') >= limits.maxSessions) then return false end
  local will = wish.will
  if will then
    will.size = #ARGV[wish.body]
    local growth = will.size - (previous and previous.will and previous.will.size or 0)
    -- A client that comes to empty its queue is what frees memory, so it is never kept out.
    if growth > 0 and not (previous and previous.count > 0) and not admitsNewcomer(growth) then return false end
  end
  if previous and previous.node then detach(previous, 'takenOver') end
  if sessions[id] and (wish.cleanStart or not isOwner or previous.expiresAt <= now) then discard(previous) end

  local present = sessions[id] and true
  local session = sessions[id]
    or { id = id, count = 0, bytes = 0, inflight = 0, inflightBytes = 0, packetId = 0, sent = 0, subscriptions = 0 }
  sessions[id] = session
  if tonumber(call('ZSCORE', 'will-times', id) or math.huge) <= now then fireWill(session) else cancelWill(session) end
  session.node, session.connection, session.expiresAt = me, wish.connection, nil
  session.username, session.commonName, session.address = wish.username, wish.commonName, wish.address
  session.expirySeconds, session.receiveMaximum = wish.expirySeconds, wish.receiveMaximum
  if will then
    session.will, will.message = will, newMessage(ARGV[wish.body])
    refer(will.message, 1)
    add('willBytes', will.size)
  end
  call('ZADD', 'sessions', 0, id)
  call('ZREM', 'session-expiry', id)
  call('SADD', 'clients:' .. me, id)
  for _, entry in ipairs(inflightOf(session)) do
    if not transmit(session, entry, entry.packetId, true) then acknowledge(session, entry.packetId) end
  end
  sendWaiting(session)
  local held = call('SMEMBERS', 'held:' .. id)
  return { present = present, held = held[1] and held }
end

local function eachDue(key, act)
  for _, name in ipairs(call('ZRANGEBYSCORE', key, 0, now, 'LIMIT', 0, 2000)) do
    if commandsLeft <= 0 then return end
    act(name)
  end
end

local function eachDueSession(key, act)
  eachDue(key, function(id)
    call('ZREM', key, id)
    if sessionOf(id) then act(sessionOf(id)) end
  end)
end

local function removeNode(node)
  -- From here on the proxy cannot renew its lease, even if it was only paused.
  call('ZADD', 'nodes', 0, node)
  while commandsLeft > 0 do
    local id = call('SPOP', 'clients:' .. node)
    if not id then
      call('ZREM', 'nodes', node)
      call('UNLINK', 'inbox:' .. node)
      call('HDEL', 'inbox-bytes', node)
      return
    end
    local session = sessionOf(id)
    if session and session.node == node then detach(session) end
  end
end

local function sweep()
  eachDue('nodes', removeNode)
  eachDueSession('will-times', fireWill)
  eachDueSession('session-expiry', discard)
  eachDue('retained-expiry', clearRetained)
end
`;
