#include "cli/connection/saved_tokens.hpp"

#include <algorithm>
#include <filesystem>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/staged_file.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "cli/connection/secret_file.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds least_validity{60};  // so that it does not expire on its way

std::int64_t seconds_of(WallTime time) {
  return std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
}

std::string digest_of(std::string_view text) { return hex(as_text(sha256(text))).substr(0, 16); }

Secret read_tls_session(const std::string& path) {
  constexpr off_t max_bytes = 65'536;  // most of it is one certificate
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
  struct stat facts{};
  if (!file || ::fstat(file.get(), &facts) != 0) return {};
  if (facts.st_uid != ::geteuid() || (facts.st_mode & 077U) != 0 || facts.st_size > max_bytes) return {};
  std::string bytes(static_cast<std::size_t>(facts.st_size), '\0');
  if (::read(file.get(), bytes.data(), bytes.size()) != facts.st_size) return {};
  return Secret(std::move(bytes));
}

}  // namespace

SavedTokens::SavedTokens(std::string cache_dir, std::string_view credential)
    : cache_dir_(std::move(cache_dir)), prefix_("token-" + digest_of(credential) + '-') {}

std::string SavedTokens::path(const std::string& address) const {
  return cache_dir_ + '/' + prefix_ + digest_of(address);
}

SavedTokens::Saved SavedTokens::read(const std::string& address, WallTime now) const {
  std::error_code ignored;
  if (cache_dir_.empty() || !std::filesystem::exists(path(address), ignored)) return {};
  const Result<Secret> text = read_secret_file(path(address));
  const Result<Value> saved = text ? json::parse(text->reveal()) : fail(text.error());
  if (!saved || !(*saved)["token"].is_string() || !(*saved)["issuer"].is_string() ||
      (*saved)["expires"].kind() != Value::Kind::integer)
    return {};
  if ((*saved)["expires"].as_int() < seconds_of(now + least_validity)) return {};
  return {Secret((*saved)["token"].as_string()), (*saved)["issuer"].as_string()};
}

void SavedTokens::write(const std::string& address, const std::string& issuer, const Value& issued,
                        WallTime now) const {
  if (cache_dir_.empty() || issued["expires_in"].kind() != Value::Kind::integer) return;
  const Value saved{{"token", issued["access_token"]},
                    {"issuer", issuer},
                    {"expires", seconds_of(now) + issued["expires_in"].as_int()}};
  (void)write_secret_file(path(address), json::dump(saved));  // without it, the next command requests another
}

void SavedTokens::write_addresses(const char* list, const std::vector<std::string>& addresses) const {
  if (cache_dir_.empty() || addresses.empty()) return;
  Value saved = Value::array();
  for (std::size_t i = 0; i < std::min(addresses.size(), max_nodes); ++i) saved.push_back(addresses[i]);
  (void)write_secret_file(cache_dir_ + '/' + prefix_ + list,
                          json::dump(saved));  // the next token brings them again
}

std::vector<std::string> SavedTokens::read_addresses(const char* list) const {
  const std::string file = cache_dir_ + '/' + prefix_ + list;
  std::error_code ignored;
  if (cache_dir_.empty() || !std::filesystem::exists(file, ignored)) return {};
  const Result<Secret> text = read_secret_file(file);
  const Result<Value> saved = text ? json::parse(text->reveal()) : fail(text.error());
  std::vector<std::string> addresses;
  if (!saved || !saved->is_array()) return addresses;
  for (const Value& address : saved->as_array())
    if (address.is_string() && addresses.size() < max_nodes) addresses.push_back(address.as_string());
  return addresses;
}

bool SavedTokens::has_stale_nodes(WallTime now) const {
  constexpr std::int64_t fresh_seconds = 60;
  struct stat facts{};
  return !cache_dir_.empty() && ::stat((cache_dir_ + '/' + prefix_ + "nodes").c_str(), &facts) == 0 &&
         std::abs(seconds_of(now) - facts.st_mtime) > fresh_seconds;
}

void SavedTokens::add_coordinators(std::vector<std::string> addresses) const {
  const std::vector<std::string> earlier = read_coordinators();
  addresses.insert(addresses.end(), earlier.begin(), earlier.end());
  std::vector<std::string> distinct;
  for (std::string& address : addresses)
    if (std::ranges::count(distinct, address) == 0) distinct.push_back(std::move(address));
  if (distinct != earlier) write_addresses("coordinators", distinct);
}

TlsSessionStore SavedTokens::tls_sessions(const std::string& address) const {
  if (cache_dir_.empty()) return {};
  const std::string file = path(address) + "-tls";
  const auto save = [file](const Secret& session) {  // without it, the next command makes a full handshake
    (void)write_atomically(file, session.reveal(), {.mode = 0600, .is_durable = false});
  };
  return {.load = [file] { return read_tls_session(file); }, .save = save};
}

void SavedTokens::remove_all() const {
  std::error_code ignored;
  for (std::filesystem::directory_iterator file(cache_dir_, ignored), end; file != end;
       file.increment(ignored))
    if (file->path().filename().native().starts_with(prefix_)) std::filesystem::remove(file->path(), ignored);
}

}  // namespace p2p
