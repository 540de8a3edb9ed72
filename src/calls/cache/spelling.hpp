// One spelling for the texts that stand for the same number, time, UUID, address or path.
//
// Texts with the same meaning get the same form. Texts with the same form need not have the same meaning: times are
// cut to milliseconds, as in JavaScript, and a network loses its prefix length.
//
// Threads: any.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace p2p {

/// `format` is that of the JSON Schema, or empty. Numbers and times are also recognised without one. None: the format
/// has spellings that are not known here, and `text` may be one of them.
[[nodiscard]] std::optional<std::string> plain_spelling(std::string_view text, std::string_view format);

}  // namespace p2p
