// The part of the script that finds the retained topics for a filter. `retained-topics` is sorted, which is enough for filters
// without `+`. For the others, `retained-levels` lists each topic once for each of its levels:
//
//   digest of (position, level) · depth of the topic · name of the topic
//
// Data in format 1 has no such index. If the index is missing or outdated, searches use `retained-topics` until the
// index has been repaired in the background.

export const retainedIndex = /* lua */ `
-- These bound the memory of the index. Deeper levels are compared during the search, and longer names are shortened.
local INDEXED_LEVELS, NAME_BYTES = 16, 128
local DIGEST_BYTES = 8
-- Writes that bypass the index would otherwise cause one repair after another.
local REPAIR_INTERVAL_MS = 30000
-- No UTF-8 text contains this byte.
local LAST = string.char(255)

-- No write can add or remove a retained topic without changing one of these.
local function stamp() return totals.sequence .. '/' .. totals.retainedBytes end

-- index.phase is nil while topics may be missing, and then 'adding', 'pruning' and 'complete'.
local storedIndex = call('HGET', 'state', 'retainedIndex')
local index = storedIndex and cjson.decode(storedIndex) or {}
if index.stamp ~= stamp() then index.phase = nil end
if request.joining then index.repairAt = nil end

local function saveIndex()
  index.stamp = index.phase and stamp()
  local text = cjson.encode(index)
  if text ~= storedIndex then call('HSET', 'state', 'retainedIndex', text) end
end

local function isIndexUsable() return index.phase == 'pruning' or index.phase == 'complete' end

-- The order of names takes the place of a list for the first level, so its list has all topics.
local function listOf(at, level) return string.sub(redis.sha1hex(at > 1 and at .. '/' .. level or ''), 1, DIGEST_BYTES) end

local function depthMark(depth) return string.char(64 + math.min(depth, INDEXED_LEVELS + 1)) end

-- A shortened name ends on a whole character, followed by # and a digest. No topic contains #.
local function nameOf(topic)
  if #topic <= NAME_BYTES then return topic end
  return string.sub(topic, 1, NAME_BYTES) .. string.match(topic, '^[\\128-\\191]*', NAME_BYTES + 1) .. '#' .. redis.sha1hex(topic)
end

local function topicOf(name)
  return string.find(name, '#', NAME_BYTES, true) and call('HGET', 'retained-names', name) or name
end

local function setIndexed(topic, isRetained)
  local levels, name, arguments = levelsOf(topic), nameOf(topic), {}
  for at = 1, math.min(#levels, INDEXED_LEVELS) do
    if isRetained then table.insert(arguments, 0) end
    table.insert(arguments, listOf(at, levels[at]) .. depthMark(#levels) .. name)
  end
  spend(#levels + #topic / BYTES_PER_COMMAND)
  call(isRetained and 'ZADD' or 'ZREM', 'retained-levels', unpack(arguments))
  if name == topic then return end
  if isRetained then call('HSET', 'retained-names', name, topic) else call('HDEL', 'retained-names', name) end
end

local function pruneEntry(entry)
  local name = string.sub(entry, DIGEST_BYTES + 2)
  if call('HEXISTS', 'retained', topicOf(name)) == 1 then return end
  call('ZREM', 'retained-levels', entry)
  call('HDEL', 'retained-names', name)
end

local function repairIndex()
  if outOfMemory then return end
  if not index.phase and now >= (index.repairAt or 0) then
    index = { phase = 'adding', repairAt = now + REPAIR_INTERVAL_MS, isNew = call('EXISTS', 'retained-levels') == 0 }
  end
  while commandsLeft > 0 and (index.phase == 'adding' or index.phase == 'pruning') do
    local isAdding = index.phase == 'adding'
    local key, from = isAdding and 'retained-topics' or 'retained-levels', index.after and '(' .. index.after or '-'
    local page = call('ZRANGEBYLEX', key, from, '+', 'LIMIT', 0, SCAN_COUNT)
    for _, item in ipairs(page) do
      if isAdding then setIndexed(item, true) else pruneEntry(item) end
    end
    index.after = page[#page]
    if not index.after then index.phase = isAdding and not index.isNew and 'pruning' or 'complete' end
  end
end

-- The ranges of names that can match, each from its first name to the one after its last.
local function rangesOf(filter, isIndexed)
  local wildcard = string.find(filter, '[+#]')
  if not wildcard then return { { filter, filter .. '\\0' } } end
  -- A wildcard in the first level does not match a topic that begins with $ (4.7.2).
  if wildcard == 1 then return { { '', '$' }, { '%', LAST } } end
  local stem = string.sub(filter, 1, isIndexed and math.min(wildcard - 1, NAME_BYTES) or wildcard - 1)
  if string.sub(filter, wildcard) ~= '#' then return { { stem, stem .. LAST } } end
  local parent = string.sub(stem, 1, -2)
  return { { parent, parent .. '\\0' }, { stem, stem .. LAST } }
end

-- A search has parts, one for each range and depth. Any of a part's lists has all of its matches.
local function partsOf(filter, isIndexed)
  local lists, marks, parts = { '' }, { '' }, {}
  if isIndexed then
    local levels = levelsOf(filter)
    local isOpen = levels[#levels] == '#'
    lists, marks = {}, {}
    for at = 2, math.min(#levels, INDEXED_LEVELS) do
      if levels[at] ~= '+' and levels[at] ~= '#' then table.insert(lists, listOf(at, levels[at])) end
    end
    lists[1] = lists[1] or listOf(1)
    local least = math.min(isOpen and #levels - 1 or #levels, INDEXED_LEVELS + 1)
    for depth = least, isOpen and INDEXED_LEVELS + 1 or least do table.insert(marks, depthMark(depth)) end
  end
  for _, mark in ipairs(marks) do
    for _, range in ipairs(rangesOf(filter, isIndexed)) do
      table.insert(parts, { key = isIndexed and 'retained-levels' or 'retained-topics', lists = lists, mark = mark, range = range })
    end
  end
  return parts
end

-- The next names of a part, from its shortest list.
local function candidates(part, after, count)
  local best
  for _, list in ipairs(part.lists) do
    local head = list .. part.mark
    local from, to = after and '(' .. head .. after or '[' .. head .. part.range[1], '(' .. head .. part.range[2]
    local size = part.lists[2] and call('ZLEXCOUNT', part.key, from, to)
    if size == 0 then return {} end
    if not best or size < best.size then best = { head = head, from = from, to = to, size = size } end
  end
  local names = call('ZRANGEBYLEX', part.key, best.from, best.to, 'LIMIT', 0, count)
  for at, entry in ipairs(names) do names[at] = string.sub(entry, #best.head + 1) end
  return names
end
`;
