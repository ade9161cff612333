import type { ConsoleCatalogue } from './catalogue.ts';
import type { ConsoleSource } from '../source.ts';
import type { ViewRights } from '../access/viewer.ts';

export interface ViewContext extends ConsoleSource {
  readonly catalogue: ConsoleCatalogue;
  readonly rights: ViewRights;
  readonly mode: 'files' | 'cluster';
}
