// The secrets that this node has given to its services, and their removal from texts that users may see.
//
// They belong to the process, because any service's code can put one into an error on any thread. A replaced secret stays
// until the process ends: a service may still use it. Without secrets, each function costs one load.
//
// Threads: any.
#pragma once

#include <p2p/error.hpp>

#include "base/secrets/secret_mask.hpp"

namespace p2p {

void add_known_secret(std::string_view secret);
void add_service_secret(const std::string& service, std::string_view secret);
[[nodiscard]] bool has_known_secrets() noexcept;

/// As SecretMask::apply.
[[nodiscard]] std::string masked_piece(std::string_view bytes, SecretMask::Stream& stream, bool is_end);
/// Call it before a text is shortened or escaped.
[[nodiscard]] std::string masked_text(std::string text);
/// For a text that another process has shortened, and that may therefore end within a secret.
[[nodiscard]] std::string masked_cut_text(std::string_view text);
/// Masks strings, keys, and whole numbers that equal a secret.
[[nodiscard]] Value masked_value(Value value);
/// Masks only the secrets of `service`, since callers act on errors, and could confirm guesses with them.
[[nodiscard]] Error masked_error(Error error, std::string_view service);

}  // namespace p2p
