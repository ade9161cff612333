// The problems that OpenAPIValidator has found in `mode: log`. Data threads report the problems to the main thread,
// which adds them up and responds to the operator's question `apiProblems`.

import { z } from 'zod';

export const apiProblemLimits = { filters: 200, groupsOfFilter: 200 } as const;

/**
 * The problems in one part of the requests for one operation. `status` and `detail` describe the most recent problem.
 */
const problemGroup = z.object({
  /** Empty if the document has no operation for the request. */
  operation: z.string(),
  /**
   * The invalid part of the request, such as `body /price` or `query parameter page`. For a request without an
   * operation, this is its method and path.
   */
  place: z.string(),
  status: z.number(),
  detail: z.string(),
  /**
   * True if the request was refused despite `mode: log`, as a request without an operation is with `verifiedSchemes`.
   */
  isRefused: z.boolean(),
  count: z.number(),
});
export type ProblemGroup = z.infer<typeof problemGroup>;

const filterProblems = z.object({
  /** The name of the pipeline's unit, a slash, and the name of the filter. */
  filter: z.string(),
  tenant: z.string(),
  /** The number of requests, with or without problems. */
  checked: z.number(),
  groups: z.array(problemGroup),
  /** Some groups were left out, because there were too many. */
  isCut: z.boolean(),
});
export type FilterProblems = z.infer<typeof filterProblems>;

/** The operator asks for the problems of the pipelines in these namespaces. */
export const problemsQuestion = z.array(z.string());
export const problemsAnswer = z.array(filterProblems);

export function groupKey({ operation, place }: Pick<ProblemGroup, 'operation' | 'place'>): string {
  return `${operation}\n${place}`;
}
