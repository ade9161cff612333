// EnvoyEdge: declares the rules that the request path applies before any filter of the route runs.

import { defineFilter } from '#proxy/pipeline/filter.ts';
import { compileRequestHeaderEdit } from '#proxy/toolkit/fields/header-edit.ts';
import { envoyEdgeSchema } from './schema.ts';

export const envoyEdge = defineFilter({
  schema: envoyEdgeSchema,
  create: ({ header, ...rules }) => ({
    edge: { ...rules, editHeaders: header === undefined ? null : compileRequestHeaderEdit(header) },
    handle: () => '',
  }),
});
