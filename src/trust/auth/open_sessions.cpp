#include "auth/open_sessions.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <span>
#include <utility>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "base/time/calendar_time.hpp"

namespace p2p {
namespace {

/// The cookie begins with the id. The file has only its hash, so that its reader cannot end sessions.
constexpr std::size_t session_id_bytes = 16, session_id_digits = 2 * session_id_bytes;

std::string session_id_of(std::string_view cookie) {
  return hex(as_text(sha256(cookie.substr(0, session_id_digits))));
}

std::string random_bytes(std::size_t count, Random& random) {
  std::string bytes(count, '\0');
  random.fill(std::as_writable_bytes(std::span(bytes)));
  return bytes;
}

std::string with_pad(std::string text, const std::string& pad) {
  std::ranges::transform(text, pad, text.begin(), std::bit_xor<char>());
  return text;
}

}  // namespace

std::string OpenSessions::begin(std::string_view token, const std::string& subject, WallTime expires,
                                WallTime now, Random& random) {
  std::string pad = random_bytes(token.size(), random);
  std::string cookie =
      hex(random_bytes(session_id_bytes, random)) + base64url(with_pad(std::string(token), pad));
  const std::scoped_lock lock(mutex_);
  std::erase_if(sessions_, [now](const Session& each) { return each.expires <= now; });
  if (std::cmp_greater_equal(std::ranges::count(sessions_, subject, &Session::subject), max_per_subject))
    sessions_.erase(std::ranges::find(sessions_, subject, &Session::subject));
  if (sessions_.size() >= max_sessions) sessions_.erase(sessions_.begin());
  sessions_.push_back({session_id_of(cookie), subject, std::move(pad), expires});
  is_saved_ = false;
  return cookie;
}

Result<std::string> OpenSessions::token_of(std::string_view cookie) const {
  if (cookie.contains('.')) return std::string(cookie);
  const std::string id = session_id_of(cookie);
  std::optional<std::string> padded =
      from_base64url(cookie.substr(std::min(cookie.size(), session_id_digits)));
  const std::scoped_lock lock(mutex_);
  const auto session = std::ranges::find(sessions_, id, &Session::id);
  if (session == sessions_.end() || !padded || padded->size() != session->pad.size())
    return fail(Errc::unauthenticated, "the session has ended; log in again");
  return with_pad(*std::move(padded), session->pad);
}

void OpenSessions::end(std::string_view cookie) {
  const std::string id = session_id_of(cookie);
  const std::scoped_lock lock(mutex_);
  if (std::erase_if(sessions_, [&id](const Session& each) { return each.id == id; }) > 0) is_saved_ = false;
}

/// Requests must not wait for the disk, so the lock is released meanwhile.
Result<void> OpenSessions::save(const std::function<Result<void>(const std::string& text)>& write) {
  Array rows;
  std::unique_lock lock(mutex_);
  if (std::exchange(is_saved_, true)) return {};
  for (const Session& each : sessions_)
    rows.push_back(Value{{"id", each.id},
                         {"subject", each.subject},
                         {"pad", base64url(each.pad)},
                         {"expires", rfc3339(each.expires)}});
  lock.unlock();
  Result<void> written = write(json::dump(Value{{"sessions", std::move(rows)}}));
  lock.lock();
  if (!written) is_saved_ = false;
  return written;
}

void OpenSessions::load(std::string_view text) {
  const Value rows = json::parse(text).value_or(Value())["sessions"];
  if (!rows.is_array()) return;
  const std::scoped_lock lock(mutex_);
  for (const Value& row : rows.as_array()) {
    const auto member = [&row](const char* name) {
      return row[name].is_string() ? row[name].as_string() : "";
    };
    const std::optional<std::string> pad = from_base64url(member("pad"));
    const std::optional<WallTime> expires = read_rfc3339(member("expires"));
    if (pad && expires) sessions_.push_back({member("id"), member("subject"), *pad, *expires});
  }
}

}  // namespace p2p
