// The files that the gateway itself runs from. They hold keys and passwords, and `root: .` easily includes them.
// A folder of manifests may also contain a site with JSON or YAML data, so a manifest is recognised by its text.

import { realpath } from 'node:fs/promises';
import path from 'node:path';
import type { OwnPaths } from '#proxy/common/contract/units/own-paths.ts';
import { isWithin, type OpenFile } from './root-folder.ts';

/** Includes the copies that editors leave, such as `web.yaml~` and `web.yaml.bak`. */
const manifestName = /\.(?:ya?ml|json)\b/i;
/** The operator reads no larger manifest. */
const maxManifestBytes = 8 * 1024 * 1024;
const maxVerdicts = 1024;

export class GatewayFiles {
  private readonly paths: OwnPaths;
  /** Whether a file is a manifest, by the file's version. */
  private readonly verdicts = new Map<string, boolean>();

  constructor(paths: OwnPaths) {
    this.paths = paths;
  }

  /** `root` is the real path of the folder that is served. */
  async include(file: OpenFile, root: string): Promise<boolean> {
    if (this.paths.secrets?.includes(file.place) === true) return true;
    for (const configured of this.paths.state) {
      const state = await realPlace(configured);
      // With `--state-dir .` and `root: public`, the site is not part of the state.
      if (isWithin(state, file.place) && isWithin(root, state)) return true;
    }
    const { manifests } = this.paths;
    if (manifests === undefined) return false;
    const isNamedLikeOne = manifestName.test(path.basename(file.place));
    if (!isNamedLikeOne && path.basename(file.place) !== path.basename(manifests)) return false;
    const real = await realPlace(manifests);
    return real === file.place || (isNamedLikeOne && isWithin(real, file.place) && (await this.isManifest(file)));
  }

  private async isManifest({ handle, size, version }: OpenFile): Promise<boolean> {
    let verdict = this.verdicts.get(version);
    if (verdict === undefined) {
      const length = Math.min(size, maxManifestBytes);
      const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(length), 0, length, 0);
      // A manifest may be in UTF-16.
      verdict = hasObject(buffer.toString('latin1', 0, bytesRead).replaceAll('\0', ''));
      if (this.verdicts.size >= maxVerdicts) this.verdicts.clear();
      this.verdicts.set(version, verdict);
    }
    return verdict;
  }
}

/** Links are resolved each time, because a release may replace them. A place that does not exist contains nothing. */
function realPlace(place: string): Promise<string> {
  return realpath(place).catch(() => place);
}

const anyKind = /\bkind["']?\s*:\s*["']?[A-Z]/;
const apiVersion = /\bapiVersion["']?\s*:/;
/** Easegress's own format has no `apiVersion`. */
const easegressKind =
  /\bkind["']?\s*:\s*["']?(?:Pipeline|GlobalFilter|MQTTProxy|\w+(?:Server|Controller|Registry|Manager))\b/;

/** The text is not parsed, because a manifest with a syntax error has the same secrets. */
function hasObject(text: string): boolean {
  return easegressKind.test(text) || (apiVersion.test(text) && anyKind.test(text));
}
