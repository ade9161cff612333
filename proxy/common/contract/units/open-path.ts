// A path that matches every request and imposes no conditions. Ingress compilation, the router and tests derive their
// paths from it, so a new path field needs its disabled value in only one place.

import type { PathContent } from './units.ts';

export const openPath: PathContent = {
  path: '',
  pathPrefix: '',
  pathRegexp: '',
  ipFilter: null,
  methods: [],
  headers: [],
  matchAllHeader: false,
  queries: [],
  matchAllQuery: false,
  rewriteTarget: '',
  pipeline: null,
  clientMaxBodySize: 0,
  setHeaders: {},
};

/** The path still matches its requests, so that they reach no other route, but runs no pipeline and responds with 503. */
export function closedPath({ through: _through, after: _after, ...path }: PathContent): PathContent {
  return { ...path, pipeline: null };
}
