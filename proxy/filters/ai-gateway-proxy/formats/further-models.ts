// Finds the models that a request names beside `model`, such as that of an advisor tool. The provider would call them, so
// the consumer must be allowed to use them too.

import { invalid } from './apis.ts';
import { type Member, membersOf, valueAt } from './json-members.ts';

/** `start` and `end` are those of the name in the request's bytes. */
export interface FurtherModel {
  readonly model: string;
  readonly start: number;
  readonly end: number;
}

/** A tree of the JSON paths that can hold a model name. Keys are member names in upper case; `` stands for any array item. */
type ModelPaths = ReadonlyMap<string, ModelPaths>;

const objectWith = (members: Record<string, ModelPaths>): ModelPaths => new Map(Object.entries(members));
const arrayOf = (item: ModelPaths): ModelPaths => objectWith({ '': item });
const modelName = objectWith({});
const withModel = objectWith({ MODEL: modelName });
const tool = objectWith({ MODEL: modelName, PARAMETERS: withModel, SVG: withModel });

const inRequest = objectWith({
  MODELS: arrayOf(modelName),
  MODERATION: withModel,
  TOOLS: arrayOf(tool),
  // Tools can also be added in the middle of a conversation.
  INPUT: arrayOf(objectWith({ TOOLS: arrayOf(tool) })),
  MESSAGES: arrayOf(objectWith({ CONTENT: arrayOf(objectWith({ TOOL: objectWith({ DEFINITION: tool }) })) })),
});

/** The key `model`, or an escape that could spell it. Most conversations have neither, and need no walk. */
const mayNameModel = /"model"|\\u00[46]/i;
/** Anthropic's limit for the messages of a request. */
const maxItems = 100_000;
const maxModels = 256;

/** `members` are those of the request, by name in upper case. Throws ApiError. */
export function furtherModels(bytes: Buffer, members: ReadonlyMap<string, Member>): FurtherModel[] {
  const found: FurtherModel[] = [];
  const visit = ({ start, end }: Member, paths: ModelPaths, field: string): void => {
    const model = paths === modelName ? valueAt(bytes, { start, end }) : null;
    if (typeof model === 'string' && found.push({ model, start, end }) > maxModels)
      throw invalid(field, `may name at most ${maxModels} models`);
    if (!'{['.includes(bytes.toString('latin1', start, start + 1))) return;
    const inner = membersOf(bytes, start, maxItems);
    if (inner === null) throw invalid(field, `must be valid JSON with at most ${maxItems} entries`);
    for (const member of inner.members) {
      const next = paths.get(member.name.toUpperCase());
      if (next !== undefined) visit(member, next, field);
    }
  };
  for (const [name, member] of members) {
    const paths = inRequest.get(name);
    if (paths === undefined) continue;
    if (name === 'MODELS' || mayNameModel.test(bytes.toString('latin1', member.start, member.end)))
      visit(member, paths, member.name);
  }
  return found;
}
