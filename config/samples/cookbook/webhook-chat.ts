// Posts the text that a DataBuilder has stored as `message` to a chat hook. A Proxy would show the hook's URL in the
// manifest, and whoever knows that URL can post to the chat.

import { defineFilter } from 'easegress/filter';

export default defineFilter({
  spec: { url: { type: 'string', secret: true } },
  create: ({ url }) => ({
    async handle(ctx) {
      // Slack reads `<…>` as a link or a mention.
      const text = String(ctx.data['message']).replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
      // An uncaught failure of the call would count as a bug of this filter.
      const response = await fetch(url, {
        method: 'POST',
        headers: { 'Content-Type': 'application/json' },
        body: JSON.stringify({ text }),
        // A wrong URL may redirect to a page that answers 200.
        redirect: 'manual',
        signal: AbortSignal.timeout(4000),
      }).catch(() => null);
      await response?.body?.cancel();
      ctx.tag(`the chat answered ${response?.status ?? 'nothing'}`);
      return ctx.respond({ status: response?.ok === true ? 204 : 502 });
    },
  }),
});
