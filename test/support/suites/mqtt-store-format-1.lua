-- The script of the MQTT store as it was released with format 1. Tests run it beside the current one. Never change it.

local prefix = string.sub(KEYS[1], 1, -#'state' - 1)
local request = cjson.decode(ARGV[1])
local me, limits = request.node, request.limits
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)

-- The server does nothing else during a script, so long jobs stop after this many commands and continue in the next.
local commandsLeft = 10000
local function call(command, key, ...)
  commandsLeft = commandsLeft - 1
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
}
local storedTotals = {}
for name, value in each(call('HGETALL', 'state')) do
  if name == 'format' and value ~= '1' then
    return redis.error_reply('the stored data has format ' .. value .. ', and this proxy reads format 1; upgrade the proxy')
  end
  if totals[name] then totals[name], storedTotals[name] = tonumber(value), tonumber(value) end
end
if not request.joining and tonumber(call('ZSCORE', 'nodes', me) or 0) == 0 then
  return redis.error_reply('the lease of this proxy has expired, or the data was deleted')
end

-- A server at its maxmemory refuses only the first write of a script. A deletion goes first then, so that subscribers
-- can still empty their queues, and everything that would add data is refused below.
local probe = redis.pcall('HSETNX', KEYS[1], 'format', '1')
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
-- The shares of maxSessionBytes that backlogs, and new sessions and subscriptions, may fill (docs/mqtt-sessions.md).
local BACKLOG_SHARE, NEWCOMER_SHARE = 0.75, 0.875

local function queuedBytes()
  return totals.messageBytes - totals.retainedBytes - totals.willBytes + totals.queuedMessages * ENTRY_BYTES
end

local function hasRoom(bytes, share)
  return queuedBytes() + totals.willBytes + totals.subscriptionBytes + bytes <= limits.maxSessionBytes * share
end

local function admitsNewcomer(bytes) return not outOfMemory and hasRoom(bytes, NEWCOMER_SHARE) end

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
  commandsLeft = commandsLeft - 1
  return true
end

-- Returns the parcels for the calling proxy, oldest first.
local function exchangeParcels()
  local mine = call('LRANGE', 'inbox:' .. me, 0, -1)
  if #mine > 0 then
    call('DEL', 'inbox:' .. me)
    call('HDEL', 'inbox-bytes', me)
  end
  for node, parcel in pairs(parcels) do
    if #parcel.events > 0 then
      local text = cjson.encode({ events = parcel.events, sizes = parcel.sizes[1] and parcel.sizes })
        .. '\n' .. table.concat(parcel.bodies)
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

local function saveState()
  for id, session in pairs(sessions) do
    local text = session and cjson.encode(session)
    if text and text ~= storedSessions[id] then call('SET', 'session:' .. id, text) end
  end
  for name, value in pairs(totals) do
    if value ~= storedTotals[name] then call('HSET', 'state', name, value) end
  end
end

-- These bound what a proxy holds for a client that does not read.
local MAX_INFLIGHT, MAX_INFLIGHT_BYTES = 1000, 1024 * 1024
-- A connected client that is further behind has a backlog.
local BACKLOG_BYTES = 256 * 1024

local function isExpired(entry) return entry.expiresAt and entry.expiresAt <= now end

local function charge(session, entry, sign)
  session.count, session.bytes = session.count + sign, session.bytes + sign * entry.size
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

local function isFull(session, size)
  local hasBacklog = not session.node or session.bytes + session.count * ENTRY_BYTES > BACKLOG_BYTES
  return exceedsQueue(session, size) or (hasBacklog and not hasRoom(size, BACKLOG_SHARE))
end

-- Removes expired messages from the head of a full queue, and with 'evict' any others. Returns whether there is room.
local function makeRoom(session, size, evict)
  local freed = 0
  -- When the store as a whole is short of room, a queue gives up no more than it is about to get.
  while exceedsQueue(session, size) or (freed < size and isFull(session, size)) do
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

local function levelsOf(text)
  local levels = {}
  for level in string.gmatch(text .. '/', '([^/]*)/') do table.insert(levels, level) end
  return levels
end

local function childOf(node, level) return redis.sha1hex(node .. '/' .. level) end

local function countInTree(filter, change)
  if not string.find(filter, '[+#]') then return end
  local node = ''
  for _, level in ipairs(levelsOf(filter)) do
    node = childOf(node, level)
    if call('HINCRBY', 'tree', node, change) <= 0 then call('HDEL', 'tree', node) end
  end
end

local function filtersMatching(topic)
  local found, levels = { topic }, levelsOf(topic)
  local function visit(node, path, at, hasWildcard)
    -- A wildcard in the first level does not match a topic that begins with $ (4.7.2).
    local wildcards = at > 1 or string.sub(topic, 1, 1) ~= '$'
    local named, any = childOf(node, levels[at] or ''), childOf(node, '+')
    local present = call('HMGET', 'tree', named, any, childOf(node, '#'))
    if wildcards and present[3] then table.insert(found, path .. '#') end
    if at > #levels then
      if hasWildcard then table.insert(found, string.sub(path, 1, -2)) end
      return
    end
    if present[1] then visit(named, path .. levels[at] .. '/', at + 1, hasWildcard) end
    if wildcards and present[2] then visit(any, path .. '+/', at + 1, true) end
  end
  if call('EXISTS', 'tree') == 1 then visit('', '', 1, false) end
  return found
end

-- What has been looked up since the last change of a subscription.
local knownMembers, knownMatches = {}, {}

local function membersOf(key)
  if not knownMembers[key] then
    knownMembers[key] = {}
    for id, text in each(call('HGETALL', key)) do
      table.insert(knownMembers[key], { id = id, options = cjson.decode(text) })
    end
  end
  return knownMembers[key]
end

local function matchesOf(topic)
  if not knownMatches[topic] then
    knownMatches[topic] = {}
    for _, filter in ipairs(filtersMatching(topic)) do
      table.insert(knownMatches[topic], { filter = filter, groups = call('HKEYS', 'groups:' .. filter) })
    end
  end
  return knownMatches[topic]
end

-- The members of a group take turns. Connected ones come first, and among them those that can take a message at once.
local function chooseMember(share, size)
  local members = membersOf('members:' .. share)
  if #members == 0 then return end
  local groups = 'groups:' .. members[1].options.filter
  local turn = tonumber(call('HGET', groups, share) or 0)
  local best, bestRank
  for step = 0, #members - 1 do
    local at = (turn + step) % #members + 1
    local session = sessionOf(members[at].id)
    local rank = session and (isFull(session, size) and 1 or canSend(session) and 4 or session.node and 3 or 2)
    if rank and rank > (bestRank or 0) then best, bestRank = at, rank end
    if rank == 4 then break end
  end
  if not best then return end
  call('HSET', groups, share, best)
  return sessionOf(members[best].id), members[best].options
end

-- A client with overlapping subscriptions gets a message once, at the highest of their QoS levels (3.3.4).
local function targetsOf(message, publisher)
  local targets, byClient = {}, {}
  local function include(target, options)
    target.qos = math.max(target.qos or 0, math.min(options.qos, message.qos))
    target.retain = target.retain or (message.retain and options.retainAsPublished) or nil
    if options.identifier then
      target.identifiers = target.identifiers or {}
      table.insert(target.identifiers, options.identifier)
    end
  end
  for _, match in ipairs(matchesOf(message.topic)) do
    for _, member in ipairs(membersOf('subscribers:' .. match.filter)) do
      local session = sessionOf(member.id)
      if session and not (member.options.noLocal and session == publisher) then
        if not byClient[member.id] then
          byClient[member.id] = { session = session }
          table.insert(targets, byClient[member.id])
        end
        include(byClient[member.id], member.options)
      end
    end
    for _, share in ipairs(match.groups) do
      local session, options = chooseMember(share, message.size)
      if session then
        table.insert(targets, { session = session, share = share })
        include(targets[#targets], options)
      end
    end
  end
  return targets
end

local function subscriptionBytes(session, written) return 256 + 2 * (#session.id + #written) end

local function countSubscription(session, written, options, sign)
  session.subscriptions = session.subscriptions + sign
  add('subscriptions', sign)
  add('subscriptionBytes', sign * subscriptionBytes(session, written))
  countInTree(options.filter, sign)
end

-- 'written' is the filter as the client wrote it, and options.filter is the same without $share/GROUP/.
local function subscribe(session, written, options)
  local isFirst = call('HEXISTS', 'subscriptions:' .. session.id, written) == 0
  if isFirst then
    if session.subscriptions >= limits.maxSubscriptions then return end
    if not admitsNewcomer(subscriptionBytes(session, written)) then return end
    countSubscription(session, written, options, 1)
  end
  local text, isShared = cjson.encode(options), written ~= options.filter
  call('HSET', 'subscriptions:' .. session.id, written, text)
  call('HSET', (isShared and 'members:' or 'subscribers:') .. written, session.id, text)
  if isShared then call('HSETNX', 'groups:' .. options.filter, written, 0) end
  knownMembers, knownMatches = {}, {}
  return isFirst and 'new' or 'replaced'
end

local function unsubscribe(session, written)
  local text = call('HGET', 'subscriptions:' .. session.id, written)
  if not text then return false end
  local options = cjson.decode(text)
  local isShared = written ~= options.filter
  countSubscription(session, written, options, -1)
  call('HDEL', 'subscriptions:' .. session.id, written)
  call('HDEL', (isShared and 'members:' or 'subscribers:') .. written, session.id)
  if isShared and call('EXISTS', 'members:' .. written) == 0 then call('HDEL', 'groups:' .. options.filter, written) end
  knownMembers, knownMatches = {}, {}
  return true
end

local PAGE_TOPICS, PAGE_BYTES = 500, 256 * 1024

local function retainedAt(topic)
  local text = call('HGET', 'retained', topic)
  return text and cjson.decode(text)
end

local function clearRetained(topic)
  local entry = retainedAt(topic)
  call('ZREM', 'retained-expiry', topic)
  if not entry then return end
  call('HDEL', 'retained', topic)
  call('ZREM', 'retained-topics', topic)
  add('retainedBytes', -entry.size)
  refer(entry.message, -1)
end

local function canRetain(message)
  if message.empty then return true end
  local previous = retainedAt(message.topic)
  local growth = message.size - (previous and previous.size or 0)
  if previous and growth <= 0 then return true end
  return not outOfMemory and totals.retainedBytes + growth <= limits.maxRetainedBytes
    and (previous or call('HLEN', 'retained') < limits.maxRetainedMessages)
end

local function retain(message, id)
  clearRetained(message.topic)
  if message.empty then return end
  local entry = { message = id, qos = message.qos, size = message.size, expiresAt = message.expiresAt }
  call('HSET', 'retained', message.topic, cjson.encode(entry))
  call('ZADD', 'retained-topics', 0, message.topic)
  if message.expiresAt then call('ZADD', 'retained-expiry', message.expiresAt, message.topic) end
  add('retainedBytes', message.size)
  refer(id, 1)
end

local function matchesFilter(wanted, topic)
  if string.sub(topic, 1, 1) == '$' and (wanted[1] == '+' or wanted[1] == '#') then return false end
  local levels = levelsOf(topic)
  for at, level in ipairs(wanted) do
    if level == '#' then return true end
    if not levels[at] or (level ~= '+' and level ~= levels[at]) then return false end
  end
  return #wanted == #levels
end

-- The retained topics that begin with the fixed part of the filter. No UTF-8 text contains the byte 255.
local function candidates(filter, after, count)
  local wildcard = string.find(filter, '[+#]')
  local stem = wildcard and string.sub(filter, 1, math.max(wildcard - 2, 0)) or filter
  local last = wildcard and '(' .. stem .. string.char(255) or '[' .. stem
  return call('ZRANGEBYLEX', 'retained-topics', after and '(' .. after or '[' .. stem, last, 'LIMIT', 0, count)
end

-- Messages newer than page.sequence have reached the subscription as live messages.
local function sendRetained(session, page)
  local text = call('HGET', 'subscriptions:' .. session.id, page.filter)
  if not text then return { done = true } end
  local options, wanted, after, bytes = cjson.decode(text), levelsOf(page.filter), page.after, 0
  local topics = candidates(page.filter, after, PAGE_TOPICS)
  for _, topic in ipairs(topics) do
    local entry = matchesFilter(wanted, topic) and retainedAt(topic)
    if entry and entry.message <= page.sequence and not isExpired(entry) then
      entry.qos, entry.retain = math.min(entry.qos, options.qos), true
      entry.identifiers = options.identifier and { options.identifier }
      if entry.qos > 0 and (session.count > session.inflight or exceedsQueue(session, entry.size)) then
        return { after = after, blocked = true }
      end
      deliver(session, entry)
      bytes = bytes + entry.size
    end
    after = topic
    if bytes > PAGE_BYTES then return { after = after } end
  end
  return { after = after, done = #topics < PAGE_TOPICS }
end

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
  local isOwner = previous and previous.username == wish.username and previous.commonName == wish.commonName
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

local fullQueue

local function admits(message, targets)
  if message.retain and not canRetain(message) then return false end
  local evict, bytes = limits.whenQueueFull == 'dropOldest', 0
  for _, target in ipairs(targets) do
    if target.qos > 0 then
      if makeRoom(target.session, message.size, evict) then
        bytes = bytes + ENTRY_BYTES
      elseif evict or target.session.expirySeconds == 0 then
        target.overflows = true
      else
        fullQueue = target.session.id
        return false
      end
    end
  end
  return bytes == 0 or (not outOfMemory and hasRoom(bytes + message.size, 1))
end

-- While one proxy has a will in its pipeline, the client can return at another and replace its retained state.
local function isOutdatedWill(message)
  local state = message.due and message.retain and retainedAt(message.topic)
  local session = state and state.message > message.due.sequence and sessionOf(message.due.clientId)
  return session and session.node
end

local function publish(message, publisher)
  if isOutdatedWill(message) then
    drop('expired')
    return 'accepted'
  end
  local held = publisher and message.packetId and 'held:' .. publisher.id
  if held and call('SISMEMBER', held, message.packetId) == 1 then return 'accepted' end
  message.size = #ARGV[message.body]
  local targets = targetsOf(message, publisher)
  if not admits(message, targets) then return 'quotaExceeded' end
  local id = newMessage(ARGV[message.body])
  if held then call('SADD', held, message.packetId) end
  if message.retain then retain(message, id) end
  local overflowing = {}
  for _, entry in ipairs(targets) do
    local session, overflows = entry.session, entry.overflows
    entry.session, entry.overflows = nil, nil
    entry.message, entry.size, entry.expiresAt = id, message.size, message.expiresAt
    if overflows then
      drop('queueFull')
      if limits.whenQueueFull == 'refuse' then table.insert(overflowing, session) end
    else
      deliver(session, entry)
    end
  end
  for _, session in ipairs(overflowing) do
    if sessions[session.id] then terminate(session, 'quotaExceeded') end
  end
  return #targets > 0 and 'accepted' or 'noSubscribers'
end

local function summaryOf(session)
  local filters = {}
  for written, text in each(call('HGETALL', 'subscriptions:' .. session.id)) do
    table.insert(filters, { filter = written, qos = cjson.decode(text).qos })
  end
  return {
    clientId = session.id, username = session.username, address = session.address, connected = session.node ~= nil,
    subscriptions = filters[1] and filters, queued = session.count, expiresAt = session.expiresAt,
  }
end

local run = { open = open, publish = publish }

function run.close(how, session)
  if not how.publishWill then cancelWill(session) end
  session.expirySeconds = how.expirySeconds or session.expirySeconds
  detach(session)
end

function run.subscribe(wish, session)
  local outcome = subscribe(session, wish.filter, wish.options)
  if not outcome then return false end
  local wanted = wish.retainHandling == 0 or (wish.retainHandling == 1 and outcome == 'new')
  local hasRetained = wanted and wish.filter == wish.options.filter and candidates(wish.filter, nil, 1)[1]
  return { sequence = hasRetained and totals.sequence or nil }
end

function run.unsubscribe(wish, session) return unsubscribe(session, wish.filter) end
function run.retained(page, session) return sendRetained(session, page) end
function run.acknowledge(packet, session) acknowledge(session, packet.packetId) end
function run.received(packet, session) return markReleased(session, packet.packetId) end
function run.hold(packet, session) return call('SADD', 'held:' .. session.id, packet.packetId) >= 0 end
function run.release(packet, session) return call('SREM', 'held:' .. session.id, packet.packetId) == 1 end

function run.terminate(wish)
  local session = sessionOf(wish.clientId)
  if session then terminate(session, 'administrative') end
  return session and true
end

function run.list(query)
  local total, page = 0, {}
  for _, id in ipairs(call('ZRANGE', 'sessions', 0, -1)) do
    if string.find(id, query.contains, 1, true) then
      total = total + 1
      if total > query.offset and #page < query.limit and sessionOf(id) then table.insert(page, summaryOf(sessionOf(id))) end
    end
  end
  return { total = total, sessions = page[1] and page }
end

function run.tick()
  sweep()
  return {
    unfinished = commandsLeft <= 0,
    outOfMemory = outOfMemory,
    sequence = totals.sequence,
    figures = {
      sessions = call('ZCARD', 'sessions'), subscriptions = totals.subscriptions,
      queuedMessages = totals.queuedMessages, queuedBytes = queuedBytes(),
      retainedMessages = call('HLEN', 'retained'), retainedBytes = totals.retainedBytes,
    },
  }
end

function run.returnWill(wish)
  wish.will.message = newMessage(ARGV[wish.body])
  refer(wish.will.message, 1)
  call('LPUSH', 'due-wills', cjson.encode(wish.will))
end

function run.wait() end
function run.retire(wish) call('ZADD', 'nodes', 'XX', 0, wish.node) end
function run.leave() removeNode(me) end

call('ZADD', 'nodes', now + request.leaseMs, me)
local results = {}
for at, operation in ipairs(request.operations) do
  if at > 1 and commandsLeft <= 0 then break end
  -- An operation of a connection that has lost its session does nothing.
  local session = operation.from and sessionOf(operation.from)
  local isCurrent = not operation.from or (session and session.node == me and session.connection == operation.connection)
  results[at] = isCurrent and run[operation.kind](operation, session) or false
end
if not request.leaving then claimWills() end
local mine = exchangeParcels()
saveMessages()
saveState()
table.insert(mine, 1, cjson.encode({ results = results, drops = drops, fullQueue = fullQueue }))
return mine
