#include "pki/enrolment_token.hpp"

#include <cstddef>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::string_view join_prefix = "p2pj1.", claim_prefix = "p2pc1.";
constexpr std::size_t id_bytes = 6, secret_bytes = 16, hash_bytes = 32;
constexpr std::size_t id_length = 2 * id_bytes, secret_length = 22, hash_length = 43;
constexpr std::size_t secret_at = id_length + 1, hash_at = secret_at + secret_length + 1;

std::string_view prefix_of(EnrolmentToken::Purpose purpose) {
  return purpose == EnrolmentToken::Purpose::join ? join_prefix : claim_prefix;
}

Secret random_secret(Random& random, std::size_t size) {
  std::string bytes(size, '\0');
  random.fill(std::as_writable_bytes(std::span(bytes)));
  return Secret(std::move(bytes));
}

bool is_hexadecimal(std::string_view text) { return text.find_first_not_of("0123456789abcdef") == text.npos; }

bool encodes(std::string_view text, std::size_t size) {
  auto bytes = from_base64url(text);
  return bytes && Secret(*std::move(bytes)).size() == size;
}

}  // namespace

EnrolmentToken EnrolmentToken::make(Purpose purpose, std::string ca_key_hash, Random& random) {
  return {.purpose = purpose,
          .id = hex(random_secret(random, id_bytes).reveal()),
          .secret = Secret(base64url(random_secret(random, secret_bytes).reveal())),
          .ca_key_hash = std::move(ca_key_hash)};
}

Secret EnrolmentToken::text() const {
  std::string whole;
  whole.reserve(join_prefix.size() + hash_at +
                hash_length);  // growing would leave the secret in freed memory
  whole.append(prefix_of(purpose)).append(id).append(".").append(secret.reveal()).append(".");
  return Secret(std::move(whole.append(ca_key_hash)));
}

Result<EnrolmentToken> EnrolmentToken::parse(std::string_view text) {
  const Purpose purpose = text.starts_with(claim_prefix) ? Purpose::claim : Purpose::join;
  const std::string_view prefix = prefix_of(purpose);
  if (!text.starts_with(prefix)) {
    return fail(
        Errc::invalid_params,
        fmt::format("token: begins with neither {} nor {}; copy the whole token from where it was shown",
                    join_prefix, claim_prefix));
  }
  text.remove_prefix(prefix.size());
  const bool has_form = text.size() == hash_at + hash_length && text[secret_at - 1] == '.' &&
                        text[hash_at - 1] == '.' && is_hexadecimal(text.substr(0, id_length)) &&
                        encodes(text.substr(secret_at, secret_length), secret_bytes) &&
                        encodes(text.substr(hash_at), hash_bytes);
  if (!has_form) {
    return fail(
        Errc::invalid_params,
        fmt::format("{} token: is incomplete or was changed; copy the whole token again, starting with {}",
                    purpose_name(purpose), prefix));
  }
  return EnrolmentToken{.purpose = purpose,
                        .id = std::string(text.substr(0, id_length)),
                        .secret = Secret(std::string(text.substr(secret_at, secret_length))),
                        .ca_key_hash = std::string(text.substr(hash_at))};
}

std::string_view purpose_name(EnrolmentToken::Purpose purpose) noexcept {
  return purpose == EnrolmentToken::Purpose::join ? "join" : "claim";
}

}  // namespace p2p
