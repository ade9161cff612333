// The part of the script that handles retained messages. A new subscriber gets them in pages, which its proxy requests
// as fast as the client reads, so a large tree neither blocks the server nor fills the client's queue.

export const retained = /* lua */ `
local PAGE_TOPICS, PAGE_BYTES = 500, 256 * 1024

local function retainedAt(topic)
  local text = call('HGET', 'retained', topic)
  return text and cjson.decode(text)
end

local function clearRetained(topic, isReplaced)
  local entry = retainedAt(topic)
  call('ZREM', 'retained-expiry', topic)
  if not entry then return end
  add('retainedBytes', -entry.size)
  refer(entry.message, -1)
  if isReplaced then return end
  call('HDEL', 'retained', topic)
  call('ZREM', 'retained-topics', topic)
  setIndexed(topic, false)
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
  clearRetained(message.topic, not message.empty)
  if message.empty then return end
  local entry = { message = id, qos = message.qos, size = message.size, expiresAt = message.expiresAt }
  call('HSET', 'retained', message.topic, cjson.encode(entry))
  if call('ZADD', 'retained-topics', 0, message.topic) == 1 then setIndexed(message.topic, true) end
  if message.expiresAt then call('ZADD', 'retained-expiry', message.expiresAt, message.topic) end
  add('retainedBytes', message.size)
  refer(id, 1)
end

local function matchesFilter(wanted, topic)
  local levels = levelsOf(topic)
  for at, level in ipairs(wanted) do
    if level == '#' then return true end
    if not levels[at] or (level ~= '+' and level ~= levels[at]) then return false end
  end
  return #wanted == #levels
end

-- Returns nothing if no topic can match. A search keeps its kind even if the index gets outdated meanwhile, because it
-- needs only the topics that are retained now.
local function startSearch(filter)
  local isIndexed = isIndexUsable() and string.find(filter, '+', 1, true) ~= nil
  for at, part in ipairs(partsOf(filter, isIndexed)) do
    if candidates(part, nil, 1)[1] then return { sequence = totals.sequence, isIndexed = isIndexed, part = at } end
  end
end

-- Messages newer than search.sequence have reached the subscription as live messages.
local function sendRetained(session, filter, search)
  local text = call('HGET', 'subscriptions:' .. session.id, filter)
  if not text then return {} end
  local options, wanted, parts = cjson.decode(text), levelsOf(filter), partsOf(filter, search.isIndexed)
  local topicsLeft, bytes = PAGE_TOPICS, 0
  while parts[search.part] do
    local names = candidates(parts[search.part], search.after, topicsLeft)
    for _, name in ipairs(names) do
      local topic = topicOf(name)
      local entry = matchesFilter(wanted, topic) and retainedAt(topic)
      if entry and entry.message <= search.sequence and not isExpired(entry) then
        entry.qos, entry.retain = math.min(entry.qos, options.qos), true
        entry.identifiers = options.identifier and { options.identifier }
        if entry.qos > 0 and (session.count > session.inflight or exceedsQueue(session, entry.size)) then
          return { search = search, blocked = true }
        end
        deliver(session, entry)
        bytes = bytes + entry.size
      end
      spend(1)
      search.after, topicsLeft, bytes = name, topicsLeft - 1, bytes + #topic
      if topicsLeft == 0 or bytes > PAGE_BYTES then return { search = search } end
    end
    search.part, search.after = search.part + 1, nil
  end
  return {}
end
`;
