// Applies the models of @kubernetes/client-node to objects as they are sent and received. Only their types are used.
// A cast to such a type is for objects that the API server has validated; users' input goes through zod.

/** Timestamps are strings, and fields such as `_default` have their names in the API. Optional fields may be undefined. */
export type Json<Model> = Model extends Date
  ? string
  : Model extends readonly (infer Item)[]
    ? readonly Json<Item>[]
    : Model extends object
      ? {
          readonly [Key in keyof Model as Key extends `_${infer Name}` ? Name : Key]:
            | Json<Model[Key]>
            | (undefined extends Model[Key] ? undefined : never);
        }
      : Model;
