"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.check_options = check_options;
// JavaScript ignores a misspelt option, which could make a call run on the wrong machines. So every object of options is checked.
const values_1 = require("./values");
function check_options(subject, options, known) {
    if (!(0, values_1.is_object)(options))
        throw new TypeError(`${subject}: expected an object with any of ${known.join(', ')}`);
    for (const name in options) {
        if (!known.includes(name))
            throw new TypeError(`${subject}: unknown option ${name}; use one of ${known.join(', ')}`);
    }
}
