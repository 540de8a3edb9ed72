interface Sucrase {
    transform(source: string, options: object): {
        code: string;
    };
}
/** In TypeScript, "./util.js" means util.ts. So it does here, even if a compiler has left a util.js. */
export declare function source_for(specifier: string, importer?: string): string;
/** The hook for `import`. It prefers the service's sucrase, which behaves the same on every release of Node.js. */
export declare function load(url: string, context: object, next: (url: string, context: object) => object): object;
export declare function sucrase_for(url: string): Sucrase | undefined;
/** Every line keeps its number. */
export declare function without_types(sucrase: Sucrase, url: string): string;
export {};
