// The script's part for retained messages. A new subscriber gets them in pages, which its proxy asks for as fast as the
// client reads, so a large tree neither blocks the server nor fills the client's queue.

export const retained = /* lua */ `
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
`;
