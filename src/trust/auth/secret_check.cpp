#include "auth/secret_check.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <set>
#include <string>

namespace p2p {
namespace {

// Letters and digits only, lower case: "Your_Secret_Key" and "your-secret-key" are one secret to a guesser.
constexpr std::array known_secrets = std::to_array<std::string_view>({
    "0123456789abcdef0123456789abcdef",
    "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
    "09d25e094faa6ca2556c818166b7a9563b93f7099f6f0f4caa6cf63b88e8d3e7",
    "1234567890abcdefghijklmnopqrstuv",
    "1234567890qwertyuiopasdfghjklzxcvbnm",
    "abcdefghijklmnopqrstuvwxyz012345",
    "abcdefghijklmnopqrstuvwxyz0123456789",
    "abcdefghijklmnopqrstuvwxyz123456",
    "abcdefghijklmnopqrstuvwxyz1234567890",
    "astringsecretatleast256bitslong",
    "avalidstringsecretthatisatleast512bitslongwhichisveryimportant",
    "changeme",
    "changemeinproduction",
    "changethissecretkeyinproduction",
    "changethistoasecurerandomstring",
    "jwtsecret",
    "mysecretkey",
    "mysupersecretkey",
    "password",
    "pleasechangethissecretkeyinproduction",
    "replacethiswithasecurerandomsecretkey",
    "secret",
    "secretkey",
    "supersecret",
    "supersecretjwttokenwithatleast32characterslong",
    "supersecretkey",
    "supersecretkeychangethisinproduction",
    "thisisaverysecretkeythatshouldbechanged",
    "thissecretkeyshouldbechangedinproduction",
    "your256bitsecret",
    "your512bitsecret",
    "yoursecretkey",
    "yoursecretkeychangeinproduction",
    "yoursecretkeychangethis",
    "yoursecretkeychangethisinproduction",
    "yoursecretkeyhere",
    "yoursecretkeyhereshouldbeverylong",
    "yoursupersecretjwtkeychangethisinproduction",
    "yoursupersecretkey",
    "yoursupersecretkeychangeinproduction",
    "yoursupersecretkeychangethis",
    "yoursupersecretkeychangethisinproduction",
});
static_assert(std::ranges::is_sorted(known_secrets));

std::string letters_and_digits(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) out += c;
    if (c >= 'A' && c <= 'Z') out += static_cast<char>(c - 'A' + 'a');
  }
  return out;
}

/// Bits for each character (Shannon).
double character_entropy(std::string_view text) {
  std::array<double, 256> counts{};
  for (const char c : text) ++counts[static_cast<unsigned char>(c)];
  const auto size = static_cast<double>(text.size());
  double bits = 0;
  for (const double count : counts)
    if (count > 0) bits += count / size * std::log2(size / count);
  return bits;
}

/// Characters that do not follow the same two as somewhere before.
std::size_t count_unrepeated(std::string_view text) {
  std::size_t count = std::min<std::size_t>(text.size(), 2);
  std::set<std::string_view> seen;
  for (std::size_t i = 2; i < text.size(); ++i)
    if (seen.insert(text.substr(i - 2, 3)).second) ++count;
  return count;
}

std::unexpected<Error> weak(std::string reason) {
  return fail(Errc::invalid_params,
              "the secret " + reason +
                  "; create one: export JWT_SECRET_KEY=\"$(openssl rand -base64 32)\", or unset "
                  "JWT_SECRET_KEY so that the node generates its own keys",
              {{"hint", "export JWT_SECRET_KEY=\"$(openssl rand -base64 32)\""}});
}

}  // namespace

double secret_bits(std::string_view secret) {
  return static_cast<double>(count_unrepeated(secret)) * character_entropy(secret);
}

bool is_known_secret(std::string_view secret) {
  return std::ranges::binary_search(known_secrets, letters_and_digits(secret));
}

Result<void> check_secret(std::string_view secret) {
  if (is_known_secret(secret)) return weak("is a publicly known default: anybody can forge tokens with it");
  if (secret.size() < secret_bytes) {
    return weak("has " + std::to_string(secret.size()) + " bytes, it needs at least " +
                std::to_string(secret_bytes));
  }
  if (secret_bits(secret) < least_secret_bits) return weak("is repetitive, so it can be guessed");
  return {};
}

}  // namespace p2p
