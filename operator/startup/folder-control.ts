// Starts the control plane over a folder, for a proxy in the same process.

import type { StartContext } from '#operator/extension.ts';
import { soleLeadership } from '#operator/kubernetes/election/leadership.ts';
import { compilerOptionsOf } from './settings/compiler.ts';
import type { OperatorSettings } from './settings/settings.ts';
import { RunningExtensions } from './combine.ts';
import { containingBugs } from '#operator/control/compile-bugs.ts';
import { type ControlOptions, startControl, type Control } from '#operator/control/control.ts';
import { extensions } from './extensions.ts';
import { folderSource } from './open-source.ts';

export async function startFolderControl(
  settings: OperatorSettings,
  { proxy, ...output }: Pick<StartContext, 'proxy'> & Pick<ControlOptions, 'log' | 'print' | 'historyClock'>,
): Promise<{ readonly control: Control; readonly extended: RunningExtensions }> {
  const compiling = compilerOptionsOf(settings);
  const extended = new RunningExtensions(extensions, {
    settings,
    env: process.env,
    leadership: soleLeadership,
    authority: null,
    cluster: null,
    proxy,
  });
  const source = await folderSource(settings.files, containingBugs(compiling));
  return { control: await startControl({ source, compiling, extend: extended.start, ...output }), extended };
}
