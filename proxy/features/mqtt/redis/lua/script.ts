// The one script that reads and changes the store. The server runs it atomically, so a message is either in the queue of
// every subscriber or in none, and two proxies never both own a client id.
// ARGV[1] holds a batch of operations as JSON (protocol.ts), and the other arguments are the bodies of their messages.

import { clock } from './clock.ts';
import { groups } from './groups.ts';
import { queues } from './queues.ts';
import { retainedIndex } from './retained-index.ts';
import { retained } from './retained.ts';
import { sessions } from './sessions.ts';
import { state } from './state.ts';
import { subscriptions } from './subscriptions.ts';

const operations = /* lua */ `
-- Some of the sessions that had no room for a message in this run, for the log.
local fullQueues, MAX_NAMED = {}, 10

local function reportFull(session, size, outcome)
  if #fullQueues == MAX_NAMED then return end
  local limit = exceedsQueue(session, size) and 'queue' or 'budget'
  table.insert(fullQueues, { clientId = session.id, outcome = outcome, limit = limit })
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
      local session = liveSession(member.id)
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

local function admits(message, targets)
  if message.retain and not canRetain(message) then return false end
  local evict, bytes = limits.whenQueueFull == 'dropOldest', 0
  for _, target in ipairs(targets) do
    if target.qos > 0 then
      if makeRoom(target.session, message.size, evict, bytes) then
        bytes = bytes + ENTRY_BYTES
      elseif evict or mayMiss(target.session) or target.session.expirySeconds == 0 then
        target.overflows = true
      else
        reportFull(target.session, message.size, 'refused')
        return false
      end
    end
  end
  return bytes == 0 or (not outOfMemory and hasRoom(bytes + message.size, SHARES.live))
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
      if mayMiss(session) then
        session.hasMissed = session.count > 0 or nil
        reportFull(session, message.size, 'missed')
      elseif limits.whenQueueFull == 'refuse' then
        table.insert(overflowing, session)
      end
    else
      deliver(session, entry)
    end
  end
  for _, session in ipairs(overflowing) do
    terminate(session, 'quotaExceeded')
  end
  return #targets > 0 and 'accepted' or 'noSubscribers'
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
  return { search = wanted and wish.filter == wish.options.filter and startSearch(wish.filter) or nil }
end

function run.unsubscribe(wish, session) return unsubscribe(session, wish.filter) end
function run.retained(page, session) return sendRetained(session, page.filter, page.search) end
function run.held(page, session) return heldPage(session, page.cursor) end
function run.acknowledge(packet, session) acknowledge(session, packet.packetId) end
function run.received(packet, session) return markReleased(session, packet.packetId) end
function run.hold(packet, session) return call('SADD', 'held:' .. session.id, packet.packetId) >= 0 end
function run.release(packet, session) return call('SREM', 'held:' .. session.id, packet.packetId) == 1 end

function run.terminate(wish)
  local session = liveSession(wish.clientId)
  if session then terminate(session, 'administrative') end
  return session and true
end

function run.capExpiry(page) return { cursor = capExpiry(page.cursor) } end

local function idsAfter(id) return call('ZRANGEBYLEX', 'sessions', id and '(' .. id or '-', '+', 'LIMIT', 0, 1000) end

function run.sizes(query)
  local ids, sizes = idsAfter(query.after), {}
  for _, id in ipairs(ids) do
    local session = sessionOf(id)
    if session then
      local bytes = session.bytes + session.count * ENTRY_BYTES + session.subscriptions * subscriptionBytes(session, '')
      table.insert(sizes, { clientId = id, bytes = bytes })
    end
  end
  table.sort(sizes, function(a, b) return a.bytes > b.bytes end)
  return { sizes = sizes[1] and { unpack(sizes, 1, math.min(#sizes, query.count)) }, after = ids[1000] }
end

function run.list(query)
  local ids = idsAfter(query.after)
  local found = {}
  for _, id in ipairs(ids) do
    if string.find(id, query.contains, 1, true) then table.insert(found, id) end
  end
  spend(#ids)
  return { ids = found[1] and found, after = ids[1000] }
end

function run.slice(query)
  local ids = query.limit > 0 and call('ZRANGE', 'sessions', query.offset, query.offset + query.limit - 1) or {}
  spend(#ids)
  return { ids = ids[1] and ids, total = call('ZCARD', 'sessions') }
end

function run.summary(query)
  local session = liveSession(query.clientId)
  if not session then return false end
  local filters, page = {}, call('HSCAN', 'subscriptions:' .. session.id, query.cursor, 'COUNT', 4 * SCAN_COUNT)
  for written, text in each(page[2]) do
    table.insert(filters, { filter = written, qos = cjson.decode(text).qos })
    spend(1 + #text / BYTES_PER_COMMAND)
  end
  return {
    clientId = session.id, username = userOf(session), address = session.address, connected = session.node ~= nil,
    subscriptions = filters[1] and filters, queued = session.count, expiresAt = session.expiresAt,
    cursor = page[1] ~= '0' and page[1] or nil,
  }
end

function run.tick()
  tickClock()
  sweep()
  return {
    unfinished = commandsLeft <= 0,
    outOfMemory = outOfMemory,
    sequence = totals.sequence,
    figures = {
      sessions = call('ZCARD', 'sessions'), subscriptions = totals.subscriptions,
      queuedMessages = totals.queuedMessages, queuedBytes = queuedBytes(), sessionBytes = sessionBytes(),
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

call('ZADD', 'nodes', serverNow + request.leaseMs, me)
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
saveIndex()
saveState()
table.insert(mine, 1, cjson.encode({
  results = results, drops = drops, fullQueues = fullQueues[1] and fullQueues, unfinished = unfinished, now = now,
}))
return mine
`;

export const script = [state, clock, queues, subscriptions, groups, retainedIndex, retained, sessions, operations].join(
  '',
);
