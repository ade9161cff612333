// Decides by an ACL file which topics a client may read and write. As in mosquitto 2.0, the rules of the client's user
// are checked first, and then the patterns. Within each group, `deny` wins. Access that no rule allows is forbidden.

import type { AclFile, TopicAccess, TopicRule } from '#proxy/common/contract/mosquitto-files.ts';
import type { PacketHooks } from '../broker-types.ts';
import { FilterTree } from '../store/filter-tree.ts';
import type { Reader } from '../store/store.ts';

type Wanted = 'read' | 'write';

/** The only topic below `$SYS` that clients may write. Bridges report their state there. */
const bridgeState = /^\$SYS\/broker\/connection\/[^/]*\/state$/;

export class Acl {
  private readonly file: AclFile;
  /**
   * Caches the rules of each user as a tree, which is built at the user's first check. A user may have thousands of
   * rules.
   */
  private readonly trees = new Map<readonly TopicRule[], FilterTree<TopicAccess[]>>();

  constructor(file: AclFile) {
    this.file = file;
  }

  allows(client: Reader, wanted: Wanted, topic: string): boolean {
    if (topic.startsWith('$share')) return false;
    if (wanted === 'write' && topic.startsWith('$SYS') && !bridgeState.test(topic)) return false;
    const rules = this.file.users.get(client.username);
    const ofUser =
      rules &&
      this.trees
        .getOrInsertComputed(rules, () => treeOf(rules))
        .match(topic)
        .flat();
    return (ofUser && verdictOf(ofUser, wanted)) ?? verdictOf(this.ofPatterns(client, topic), wanted) ?? false;
  }

  /**
   * Returns hooks that check messages and wills before their pipeline runs. Subscriptions are always granted, and each
   * delivery is checked instead.
   */
  guard(hooks: PacketHooks): PacketHooks {
    return {
      ...hooks,
      publish: (client, publication, isWill) =>
        this.allows(client, 'write', publication.topic)
          ? hooks.publish?.(client, publication, isWill)
          : { kind: 'refuse', reason: 'notAuthorized' },
    };
  }

  private ofPatterns({ clientId, username }: Reader, topic: string): TopicAccess[] {
    const { patterns } = this.file;
    // A wildcard in a name would widen a pattern to the topics of other clients.
    if (patterns.length === 0 || /[+#]/.test(clientId) || /[+#]/.test(username ?? '')) return [];
    const levels = topic.split('/');
    return patterns.flatMap(({ access, filter }) => {
      if (username === undefined && filter.includes('%u')) return [];
      // As in mosquitto 2.1, a name with a slash is granted nothing, because it could reach below another client's topics.
      const hasLevels =
        (filter.includes('%c') && clientId.includes('/')) ||
        (filter.includes('%u') && username?.includes('/') === true);
      if (hasLevels && access !== 'deny') return [];
      const own = filter.replaceAll(/%[cu]/g, (mark) => (mark === '%c' ? clientId : (username ?? '')));
      return matches(own.split('/'), levels) ? access : [];
    });
  }
}

/** Undefined if none of these rules decides. */
function verdictOf(matching: readonly TopicAccess[], wanted: Wanted): boolean | undefined {
  if (matching.includes('deny')) return false;
  return matching.includes(wanted) || matching.includes('readwrite') ? true : undefined;
}

function treeOf(rules: readonly TopicRule[]): FilterTree<TopicAccess[]> {
  const tree = new FilterTree<TopicAccess[]>();
  for (const { access, filter } of rules) tree.set(filter, [...new Set(tree.get(filter)).add(access)]);
  return tree;
}

/**
 * Matches a topic against a filter (MQTT 5.0, 4.7). Patterns expand differently for each client, so building a tree of
 * them would cost more than it saves.
 */
function matches(filter: readonly string[], topic: readonly string[]): boolean {
  if (topic[0]?.startsWith('$') === true && filter[0] !== topic[0]) return false;
  for (const [at, level] of filter.entries()) {
    if (level === '#') return true;
    if (at >= topic.length || (level !== '+' && level !== topic[at])) return false;
  }
  return filter.length === topic.length;
}
