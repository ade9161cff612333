// The part of the script that handles the session lifecycle: connections, takeover, wills, expiry, and the clients of a
// dead proxy. Work that depends on the number of a session's subscriptions or messages is done in steps, which `sweep`
// continues.

export const sessions = /* lua */ `
-- Each step has to skip the messages that stay in the queue.
local MAX_HANDED_OVER = 10000

-- In stored sessions, 'username' is the name that the client logs in with, so the account's name is kept beside it.
local function userOf(session) return session.account or session.username end
local function setUser(session, wish)
  session.username, session.account = wish.alias or wish.username, wish.alias and wish.username
  session.commonName = wish.commonName
end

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
  will.clientId, will.username, will.address = session.id, userOf(session), session.address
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

-- Connected members take over the shared messages that wait for a client that has left.
-- session.handOver counts the messages that have been looked at, and those of them that stay.
local function handOverWaiting(session)
  local key, progress, before = 'queue:' .. session.id, session.handOver, session.count
  local page = call('LRANGE', key, progress.kept, progress.kept + SCAN_COUNT - 1)
  for at, text in ipairs(page) do
    local entry = cjson.decode(text)
    if handOver(entry, true) then
      charge(session, entry, -1)
      call('LSET', key, progress.kept + at - 1, '')
    end
  end
  local moved = before - session.count
  if moved > 0 then call('LREM', key, moved, '') end
  spend(#page + progress.kept / SCAN_COUNT)
  progress.seen, progress.kept = progress.seen + #page, progress.kept + #page - moved
  if #page < SCAN_COUNT or progress.seen >= MAX_HANDED_OVER then session.handOver = nil end
end

-- Reads the next page of a session's subscriptions. session.cursor is nil after the last.
local function scanSubscriptions(session, pattern)
  local page = call('HSCAN', 'subscriptions:' .. session.id, session.cursor, 'MATCH', pattern, 'COUNT', SCAN_COUNT)
  session.cursor = page[1] ~= '0' and page[1] or nil
  spend(SCAN_COUNT / 4)
  return each(page[2])
end

-- Continues what follows from a connect or disconnect. A small session is always done at once.
local function proceed(session)
  while session.cursor do
    for share in scanSubscriptions(session, '$share/*') do
      recordPresence(share, session)
      if session.count > session.inflight then session.handOver = { seen = 0, kept = 0 } end
    end
    if session.cursor and commandsLeft <= 0 then
      postpone(session)
      break
    end
  end
  if session.node then
    session.handOver = nil
    return sendWaiting(session)
  end
  while session.handOver and not session.cursor do
    handOverWaiting(session)
    if session.handOver and commandsLeft <= 0 then return postpone(session) end
  end
end

local function presenceChanged(session)
  session.cursor, session.handOver = session.subscriptions > 0 and '0' or nil, nil
  proceed(session)
end

local function abandon(session, entry)
  if not entry.released and not handOver(entry) then drop('sessionEnded') end
  charge(session, entry, -1)
end

-- Returns whether all subscriptions and messages are gone.
local function empty(session)
  while session.cursor do
    for written in scanSubscriptions(session, '*') do unsubscribe(session, written) end
    if commandsLeft <= 0 then return false end
  end
  for _, entry in ipairs(inflightOf(session)) do
    if commandsLeft <= 0 then return false end
    call('HDEL', 'inflight:' .. session.id, entry.packetId)
    session.inflight, session.inflightBytes = session.inflight - 1, session.inflightBytes - entry.size
    abandon(session, entry)
  end
  while commandsLeft > 0 do
    local entry = takeWaiting(session)
    if not entry then return true end
    abandon(session, entry)
  end
  return false
end

local function forget(id)
  for _, kind in ipairs({ 'session:', 'queue:', 'inflight:', 'held:' }) do call('UNLINK', kind .. id) end
  call('ZREM', 'session-expiry', id)
  sessions[id], storedSessions[id] = false, false
end

-- Between the steps, the session looks expired, so any proxy can finish the job.
local function discard(session)
  if not session.ended then
    fireWill(session)
    call('ZREM', 'sessions', session.id)
    session.ended, session.expiresAt, session.cursor = true, 0, '0'
  end
  if empty(session) then return forget(session.id) end
  unfinished = true
  call('ZADD', 'session-expiry', 0, session.id)
end

-- Frees the client id of an ended session that has only messages left. They move to an id that no client can have.
local function moveAside(session)
  local id = session.id
  session.id = LAST .. nextSequence()
  for _, kind in ipairs({ 'queue:', 'inflight:' }) do
    if call('EXISTS', kind .. id) == 1 then call('RENAME', kind .. id, prefix .. kind .. session.id) end
  end
  forget(id)
  sessions[session.id] = session
  call('ZADD', 'session-expiry', 0, session.id)
end

-- Keeps the id of an ended session for a client whose proxy repeats its request until the subscriptions are gone.
local function reserve(session, wish)
  setUser(session, wish)
  session.reservedUntil = now + request.leaseMs
  session.reservedFor = me .. '/' .. wish.connection
  call('ZADD', 'session-expiry', session.reservedUntil, session.id)
  return 'again'
end

local function heldPage(session, cursor)
  local page = call('SSCAN', 'held:' .. session.id, cursor, 'COUNT', 1000)
  spend(#page[2])
  return { held = page[2][1] and page[2], cursor = page[1] ~= '0' and page[1] or nil }
end

-- With a reason, the proxy that has the connection is told to close it.
local function detach(session, reason)
  if reason then tell(session.node, { kind = 'end', connection = session.connection, reason = reason }) end
  call('SREM', 'clients:' .. session.node, session.id)
  session.node, session.connection = nil, nil
  session.expirySeconds = math.min(session.expirySeconds, limits.maxSessionExpirySeconds)
  if session.expirySeconds == 0 then return discard(session) end
  -- Another proxy has applied a lower limit that this proxy does not know yet, so capExpiry must run again.
  if session.expirySeconds > totals.appliedExpiry then totals.appliedExpiry = -1 end
  presenceChanged(session)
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
  if not session.ended then discard(session) end
end

-- Whether maxSessions admits the session. For a clean session, only the sessions with a connection count.
local function hasPlaceFor(wish, previous)
  local others = call('ZCARD', 'sessions') - (previous and 1 or 0)
  if others < limits.maxSessions or wish.expirySeconds > 0 then return others < limits.maxSessions end
  local connected = 0
  for _, node in ipairs(call('ZRANGE', 'nodes', 0, -1)) do connected = connected + call('SCARD', 'clients:' .. node) end
  return connected < limits.maxSessions
end

local function open(wish)
  local id, previous = wish.clientId, liveSession(wish.clientId)
  local holder = sessions[id]
  -- A repeated request must not take the session from a later connection.
  if wish.isRepeated and not (holder and holder.reservedFor == me .. '/' .. wish.connection) then return false end
  local isUser = holder and (userOf(holder) == wish.username or userOf(holder) == (wish.alias or wish.username))
  local isOwner = isUser and holder.commonName == wish.commonName
  if wish.sparesOthers and holder and not isOwner and (holder.node or (holder.reservedUntil or holder.expiresAt) > now) then
    return 'ofAnotherUser'
  end
  local isReturning = wish.isRepeated or (previous and previous.expirySeconds > 0) or nil
  local keepsItsPlace = isReturning or (previous and wish.expirySeconds == 0)
  local share = keepsItsPlace and SHARES.live or shareOfSession(wish.expirySeconds, false)
  if not keepsItsPlace and not (admitsState(0, share) and hasPlaceFor(wish, previous)) then return false end
  local will = wish.will
  if will then
    will.size = #ARGV[wish.body]
    local growth = will.size - (previous and previous.will and previous.will.size or 0)
    -- A client that comes to empty its queue is what frees memory, so it is never kept out.
    local isWelcome = wish.isRepeated or (previous and previous.count > 0)
    if growth > 0 and not isWelcome and not admitsState(growth, share) then return false end
  end
  if previous and previous.node then detach(previous, 'takenOver') end
  if sessions[id] and (wish.cleanStart or not isOwner or holder.expiresAt <= now) then discard(holder) end
  if sessions[id] and holder.ended then
    -- Subscriptions name their session by its client id, so a new session would get their messages.
    if holder.cursor then return reserve(holder, wish) end
    moveAside(holder)
  end

  local present = sessions[id] and true
  local session = sessions[id]
    or { id = id, count = 0, bytes = 0, inflight = 0, inflightBytes = 0, packetId = 0, sent = 0, subscriptions = 0 }
  sessions[id] = session
  if tonumber(call('ZSCORE', 'will-times', id) or math.huge) <= now then fireWill(session) else cancelWill(session) end
  session.node, session.connection, session.expiresAt = me, wish.connection, nil
  setUser(session, wish)
  session.address, session.isReturning = wish.address, isReturning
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
  presenceChanged(session)
  local result = heldPage(session, 0)
  result.present = present
  return result
end

-- Applies a lowered limit on the expiry to a page of the stored sessions. Returns the cursor of the next page, if any.
local function capExpiry(cursor)
  local limit = limits.maxSessionExpirySeconds
  local isApplied = totals.appliedExpiry >= 0 and totals.appliedExpiry <= limit
  local page = isApplied and { '0', {} } or call('ZSCAN', 'session-expiry', cursor, 'COUNT', 1000)
  for id in each(page[2]) do
    local session = liveSession(id)
    if session and session.expiresAt and session.expirySeconds > limit then
      session.expiresAt, session.expirySeconds = session.expiresAt - (session.expirySeconds - limit) * 1000, limit
      call('ZADD', 'session-expiry', session.expiresAt, id)
    end
  end
  if page[1] ~= '0' then return page[1] end
  totals.appliedExpiry = limit
end

local function eachDue(key, act, dueAt)
  for _, name in ipairs(call('ZRANGEBYSCORE', key, 0, dueAt or now, 'LIMIT', 0, 2000)) do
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
  eachDue('nodes', removeNode, serverNow)
  eachDueSession('will-times', fireWill)
  while commandsLeft > 0 do
    local id = call('SPOP', 'postponed')
    if not id then break end
    if liveSession(id) then proceed(sessionOf(id)) end
  end
  eachDueSession('session-expiry', discard)
  eachDue('retained-expiry', clearRetained)
  repairIndex()
end
`;
