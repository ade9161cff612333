// The part of the script that selects a member of a shared subscription. `connected:SHARE` has the connected members in
// round-robin order, so that the absent members of a large group cost nothing.

export const groups = /* lua */ `
-- A group up to this size is read whole. Of a larger one, a message tries at most this many absent members.
local MAX_TRIED = 32
-- MISSING is full too, but would lose the message instead of refusing it.
local MISSING, FULL, ABSENT, BUSY, READY = 1, 2, 3, 4, 5
-- The turn of a large group is a cursor of HSCAN times this, plus a position in its page.
local PAGE_POSITIONS = 2 ^ 20

local function rankOf(session, size)
  spend(1)
  if not session then return 0 end
  if isFull(session, size) then return mayMiss(session) and MISSING or FULL end
  return canSend(session) and READY or session.node and BUSY or ABSENT
end

local function chooseAmongAll(share, size)
  local members = membersOf('members:' .. share)
  if #members == 0 then return end
  local groups = 'groups:' .. members[1].options.filter
  local turn = tonumber(call('HGET', groups, share) or 0)
  local best, bestRank = nil, 0
  for step = 0, #members - 1 do
    local at = (turn + step) % #members + 1
    local rank = rankOf(liveSession(members[at].id), size)
    if rank > bestRank then best, bestRank = at, rank end
    if rank == READY then break end
  end
  if not best then return end
  call('HSET', groups, share, best)
  return sessionOf(members[best].id), members[best].options
end

-- The groups in which this run has already found no member that can take a message at once.
local isBusy = {}

local function chooseConnected(share, size)
  local tried, best, bestText, bestRank = {}, nil, nil, MISSING
  while bestRank < (isBusy[share] and BUSY or READY) do
    local id = call('ZRANGE', 'connected:' .. share, #tried, #tried)[1]
    if not id then break end
    local session, text = liveSession(id), call('HGET', 'members:' .. share, id)
    if session and session.node and text then
      local rank = rankOf(session, size)
      if rank > bestRank then best, bestText, bestRank = session, text, rank end
      table.insert(tried, session)
    else
      call('ZREM', 'connected:' .. share, id)
    end
  end
  if not best then return end
  if bestRank == FULL then return best, cjson.decode(bestText), true end
  isBusy[share] = bestRank == BUSY
  -- Members that were passed over lose their turn.
  for _, session in ipairs(tried) do
    recordPresence(share, session)
    if session == best then break end
  end
  return best, cjson.decode(bestText)
end

-- The group must not be empty.
local function nextMember(share)
  local groups = 'groups:' .. string.match(share, '^[^/]*/[^/]*/(.*)')
  local turn = tonumber(call('HGET', groups, share) or 0)
  local cursor, at = math.floor(turn / PAGE_POSITIONS), turn % PAGE_POSITIONS
  while true do
    local name = cursor .. share
    local page = knownMembers[name] or call('HSCAN', 'members:' .. share, cursor, 'COUNT', 4)
    knownMembers[name] = page
    if page[2][2 * at + 1] then
      call('HSET', groups, share, cursor * PAGE_POSITIONS + at + 1)
      return page[2][2 * at + 1], page[2][2 * at + 2]
    end
    cursor, at = tonumber(page[1]), 0
  end
end

local function chooseAbsent(share, size, count)
  local best, bestText
  for tried = 1, count do
    local id, text = nextMember(share)
    local rank = rankOf(liveSession(id), size)
    if rank > 0 then best, bestText = sessionOf(id), text end
    if rank > FULL or (best and tried >= MAX_TRIED) then break end
  end
  return best, best and cjson.decode(bestText)
end

-- The members of a group take turns. Connected ones come first, and among them those that can take a message at once.
local function chooseMember(share, size)
  local known = knownMembers['members:' .. share]
  local count = known and #known or call('HLEN', 'members:' .. share)
  if count <= MAX_TRIED then return chooseAmongAll(share, size) end
  local session, options, isTooFull = chooseConnected(share, size)
  if session and not isTooFull then return session, options end
  local other, itsOptions = chooseAbsent(share, size, count)
  if session and rankOf(other, size) < FULL then return session, options end
  return other, itsOptions
end
`;
