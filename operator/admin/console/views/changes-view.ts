import type { ChangeListing } from '../api-changes.ts';
import type { ViewContext } from './view-context.ts';

export function listChanges({ now }: ViewContext): ChangeListing {
  return { total: 0, rows: [], now: now(), historySince: now() };
}
