export type Schema = {
    readonly [keyword: string]: unknown;
};
/** The schema of an object with only these members: `takes({ name: { type: 'string' } }, 'name')`. */
export declare function takes<const Properties extends Record<string, Schema>, const Names extends (keyof Properties)[]>(properties: Properties, ...required: Names): {
    type: 'object';
    properties: Properties;
    required: Names;
    additionalProperties: false;
};
/** The type of a value that has passed the schema, with its defaults filled in. */
export type Infer<S> = S extends {
    const: infer Value;
} ? Value : S extends {
    enum: readonly (infer Value)[];
} ? Value : S extends {
    anyOf: readonly (infer Choice)[];
} | {
    oneOf: readonly (infer Choice)[];
} ? Infer<Choice> : S extends {
    type: infer Type;
} ? OfType<S, Type extends readonly (infer Name)[] ? Name : Type> : unknown;
type Scalars = {
    string: string;
    integer: number;
    number: number;
    boolean: boolean;
    null: null;
};
type OfType<S, Name> = Name extends keyof Scalars ? Scalars[Name] : Name extends 'array' ? (S extends {
    items: infer Item;
} ? Infer<Item> : unknown)[] : Name extends 'object' ? ObjectOf<S> : unknown;
type ObjectOf<S> = S extends {
    properties: infer P;
} ? {
    -readonly [K in keyof P & Present<S, P>]: Filled<P[K]>;
} & {
    [K in Exclude<keyof P, Present<S, P>>]?: Infer<P[K]>;
} : Record<string, S extends {
    additionalProperties: infer Member;
} ? Infer<Member> : unknown>;
/** A default is not checked against its schema. */
type Filled<S> = Infer<S> | (S extends {
    default: null;
} ? null : never);
type Present<S, P> = (S extends {
    required: readonly (infer Name)[];
} ? Name : never) | {
    [K in keyof P]: P[K] extends {
        default: unknown;
    } ? K : never;
}[keyof P];
export {};
