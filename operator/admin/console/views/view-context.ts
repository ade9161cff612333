import type { Catalogue } from './catalogue.ts';
import type { ConsoleSource } from '../source.ts';
import type { ViewRights } from '../access/viewer.ts';

/** The input of one view for one viewer. */
export interface ViewContext extends ConsoleSource {
  readonly catalogue: Catalogue;
  readonly rights: ViewRights;
  readonly mode: 'files' | 'cluster';
}
