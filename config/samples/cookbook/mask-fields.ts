// Replaces the values of the named fields in a JSON response, at any depth.

import { defineFilter } from 'easegress/filter';

export default defineFilter({
  spec: { fields: { type: 'string[]' } },
  create: ({ fields }) => ({
    async handle({ response }) {
      if (response === null) throw new Error('there is no response to mask; put this filter after a Proxy');
      const text = await response.text();
      if (text === '') return;
      try {
        response.setBody(mask(text, fields));
      } catch {
        // A body that is not JSON, such as a stack trace, may quote the fields.
        response.setBody('');
        if (response.status < 300) response.status = 502;
      }
    },
  }),
});

function mask(json: string, fields: readonly string[]): string {
  const masked: unknown = JSON.parse(json, (name, value, context?: { source: string }) => {
    if (fields.includes(name)) return '***';
    // JavaScript would round a long number, such as an ID.
    return typeof value === 'number' ? JSON.rawJSON(context?.source) : value;
  });
  return JSON.stringify(masked);
}
