// Brings translated messages into an order of roles that the provider takes. No text moves to an earlier turn, so the
// provider's prefix cache keeps working as the conversation grows.

import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import type { Quirks } from '../providers/quirks.ts';

/** Inserted between a tool result and a user message, for providers that require it. They refuse an empty text. */
const afterTool: Mapping = { role: 'assistant', content: 'OK.' };

export function inAcceptedOrder(messages: readonly Mapping[], quirks: Quirks): Mapping[] {
  const ordered: Mapping[] = [];
  for (const message of messages) {
    const { role: previous = 'system', content: before } = ordered.at(-1) ?? {};
    const { content } = message;
    if (message['role'] === 'system' && content === '') continue;
    const role = message['role'] === 'system' && previous !== 'system' ? quirks.lateSystemRole : message['role'];
    if (role === 'user' && previous === 'tool' && !quirks.takesUserAfterTool) ordered.push(afterTool);
    // Anthropic merges consecutive messages of the same role, and some chat templates require roles to alternate.
    const joins = role === previous && (role === 'user' || role === 'system');
    if (joins && typeof before === 'string' && typeof content === 'string')
      ordered[ordered.length - 1] = { role, content: `${before}\n\n${content}` };
    else ordered.push({ ...message, role });
  }
  return ordered;
}
