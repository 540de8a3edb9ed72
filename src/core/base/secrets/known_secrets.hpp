// The secrets that this node has given to its services, and their removal from texts that users may see.
//
// They belong to the process, because any service's code can put one into an error on any thread. A replaced secret stays
// until the process ends: a service may still use it. Without secrets, each function costs one load.
//
// Threads: any.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include <p2p/error.hpp>

#include "base/secrets/secret_mask.hpp"

namespace p2p {

void add_known_secret(std::string_view secret);
void add_service_secret(const std::string& service, std::string_view secret);
[[nodiscard]] bool has_known_secrets() noexcept;

/// The services that have an owner on this machine. Whoever writes a service and reads its output could confirm guesses of other
/// services' secrets by what is masked. Such a service has its own account, and so cannot know them.
void set_owned_services(std::set<std::string, std::less<>> services);
[[nodiscard]] bool has_owned_services() noexcept;

/// Says that the texts which this thread masks meanwhile come from `service`. If that has an owner, only its own secrets are masked.
class SecretScope {
 public:
  /// An empty name leaves the enclosing scope in effect.
  explicit SecretScope(std::string_view service);
  SecretScope(const SecretScope&) = delete;
  SecretScope& operator=(const SecretScope&) = delete;
  ~SecretScope();

 private:
  const SecretMask* const outer_;
};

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
