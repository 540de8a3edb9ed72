// Labels: the KEY=VALUE pairs that an administrator gives a machine. Unlike tags and facts, which a machine declares
// itself, they may decide rights (docs/guide/labels.md).
//
// Pure. Threads: any.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"

namespace p2p {

using Labels = std::map<std::string, std::string, std::less<>>;

/// Of one machine, and bytes of a key or a value. Every node stores the labels of all machines.
inline constexpr std::size_t max_labels = 32, max_label_text = 63;

/// invalid_params unless it consists of a-z, 0-9, '.', '_', '/' and '-', and begins and ends with a letter or a digit.
[[nodiscard]] Result<void> check_label_key(std::string_view key);
/// Also invalid_params unless the value consists of letters, digits, '.', '_' and '-'.
[[nodiscard]] Result<void> check_label(std::string_view key, std::string_view value);

/// From an object of strings; null has none. invalid_params for anything else, and for too many.
[[nodiscard]] Result<Labels> read_labels(const Value& object);
[[nodiscard]] Value labels_value(const Labels& labels);

}  // namespace p2p
