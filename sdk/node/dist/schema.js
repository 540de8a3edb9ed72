"use strict";
// JSON Schemas of parameters and results, and the TypeScript types that follow from them.
Object.defineProperty(exports, "__esModule", { value: true });
exports.takes = takes;
/** The schema of an object with only these members: `takes({ name: { type: 'string' } }, 'name')`. */
function takes(properties, ...required) {
    return { type: 'object', properties, required, additionalProperties: false };
}
