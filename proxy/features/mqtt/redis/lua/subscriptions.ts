// The part of the script that stores and matches subscriptions. Filters with wildcards form a tree in the hash `tree`.
// A node is named by a digest of its path, so that its size does not depend on its depth, and counts the subscriptions
// below it.
//
// The cost of a message grows with the subscriptions that match it, where a shared group counts as one. The message is
// queued for all of them in one step of the script, even if one client holds thousands of them.

export const subscriptions = /* lua */ `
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

-- A connected member of a group goes to the end of the line (groups.ts).
local function recordPresence(share, session)
  if session.node then
    call('ZADD', 'connected:' .. share, nextSequence(), session.id)
  else
    call('ZREM', 'connected:' .. share, session.id)
  end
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
    local share = shareOfSession(session.expirySeconds, session.isReturning)
    if not admitsState(subscriptionBytes(session, written), share) then return end
    countSubscription(session, written, options, 1)
  end
  local text, isShared = cjson.encode(options), written ~= options.filter
  call('HSET', 'subscriptions:' .. session.id, written, text)
  call('HSET', (isShared and 'members:' or 'subscribers:') .. written, session.id, text)
  if isShared then
    call('HSETNX', 'groups:' .. options.filter, written, 0)
    recordPresence(written, session)
  end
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
  if isShared then call('ZREM', 'connected:' .. written, session.id) end
  if isShared and call('EXISTS', 'members:' .. written) == 0 then call('HDEL', 'groups:' .. options.filter, written) end
  knownMembers, knownMatches = {}, {}
  return true
end
`;
