// A revision of a function: a copy of the fields that make an instance. compile has no history, so the leader stores each
// revision as a ControllerRevision named `<function>-00001`. With a folder of manifests they are kept in the state folder.

import { z } from 'zod';
import { templateSchema } from './template.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';

export const functionLabel = 'easegress.megaease.com/function';
/** Label that is `true` once the revision has been ready. It is never removed. */
export const readyLabel = 'easegress.megaease.com/ready';
/** Annotation of a function with the highest number that it has used. Unlike the status, it survives a restore. */
export const lastRevisionAnnotation = 'easegress.megaease.com/last-revision';

const revisionSchema = z.object({ revision: z.int().min(1), data: templateSchema });

export type FunctionRevisionSpec = z.infer<typeof revisionSchema>;

export function revisionName(functionName: string, revision: number): string {
  return `${functionName}-${String(revision).padStart(5, '0')}`;
}

/** The number in the name of a revision. 0 if the name is not that of a revision of the function. */
export function revisionNumber(functionName: string, name: string): number {
  const number = Number(/-(\d{5,9})$/.exec(name)?.[1] ?? 0);
  return name === revisionName(functionName, number) ? number : 0;
}

export const functionRevisionKind = {
  kind: 'ControllerRevision',
  group: 'apps',
  version: 'v1',
  plural: 'controllerrevisions',
  singular: 'controllerrevision',
  shortNames: [],
  body: 'whole',
  optional: 'functions have no revisions and do not run',
  feature: 'functions',
  label: functionLabel,
  generated: true,
  annotations: 'unused',
  description: 'Revisions of functions, which the operator creates. Only read in namespaces that may have functions.',
  schema: revisionSchema,
  columns: [],
} as const satisfies ResourceKind;
