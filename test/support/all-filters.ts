// All kinds of filters, for tests and benchmarks that build pipelines without a data plane.

import { filterKinds, loadedFilters, loadFilters } from '#proxy/filters/index.ts';

for (const error of (await loadFilters(filterKinds)).values()) throw error;

export const filters = loadedFilters;
