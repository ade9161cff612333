// Reads the document that `convert openapi` or `serve --openapi` names.

import { readFile, stat } from 'node:fs/promises';
import { type Api, type ApiOptions, readApi } from '#operator/features/openapi/compile/read-api.ts';
import { maxDocumentBytes } from '#operator/resources/named-file.ts';
import { codeOf, messageOf } from '#proxy/common/primitives/errors.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';

export interface ApiFile extends Api {
  /** The file is Swagger 2 or refers to other files, so a gateway cannot read it by itself. */
  readonly isConverted: boolean;
}

/** Rejects with a message for the user. */
export async function readApiFile(file: string, options: ApiOptions, stdin?: () => Promise<Buffer>): Promise<ApiFile> {
  let bytes: Buffer;
  try {
    if (file === '-' && stdin !== undefined) bytes = await stdin();
    else if ((await stat(file)).size <= maxDocumentBytes) bytes = await readFile(file);
    else throw new Error(`it has over ${sizeText(maxDocumentBytes)}; use a version with references`);
  } catch (error) {
    const reason =
      codeOf(error) === 'ENOENT'
        ? 'there is no such file; correct the path, or download the document first'
        : messageOf(error);
    throw new Error(`cannot read ${file}: ${reason}`, { cause: error });
  }
  const text = fileText(bytes, file);
  const asCommand = { ...options, skipPatternsName: '--skip-unsupported-patterns' };
  let api = readApi(text, asCommand);
  const isConverted = 'fault' in api && api.isConvertible === true;
  if (isConverted) {
    const { joinDocument } = await import('./join-document.ts');
    api = await joinDocument(text, file === '-' ? null : file).then(
      (joined) => readApi(joined, asCommand),
      (error: unknown) => ({ fault: messageOf(error) }),
    );
  }
  if ('fault' in api) throw new Error(`${file}: ${api.fault}`);
  return { ...api, isConverted };
}
