// SecretMask: replaces secrets in a stream of bytes with ***. The result does not depend on how the stream is split.
//
//   mask.add(password);
//   SecretMask::Stream stream;
//   print(mask.apply(piece, stream, false));  // for each piece
//   print(mask.apply({}, stream, true));
//
// Each line of a secret is masked by itself, because programs indent lines, change their ends and log them one by one.
// It prevents accidents only: apart from JSON's escapes for " and \, encoded values pass.
//
// It has no source file, because the service `system` does not link base. Threads: const functions any.
#pragma once

#include <algorithm>
#include <bitset>
#include <set>
#include <string>
#include <string_view>

namespace p2p {

class SecretMask {
 public:
  /// Bytes. Shorter texts occur in any output, where the marks would also give them away.
  static constexpr std::size_t min_size = 4;

  struct Stream {
    std::string held;         ///< may be the beginning of a secret, so it is shorter than the longest
    std::size_t covered = 0;  ///< so many of these bytes belong to the last mark
  };

  /// False if the secret, or one of its lines when printed alone, is too short to mask.
  bool add(std::string_view secret) {
    secret = without_margins(secret);
    bool has_long_line = false, has_short_line = false;
    for (std::string_view rest = secret; !rest.empty();) {
      const std::size_t end = std::min(rest.find('\n'), rest.size() - 1) + 1;
      const std::string_view line = without_margins(rest.substr(0, end));
      rest.remove_prefix(end);
      if (line.find_first_not_of("{}[](),- ") != line.npos)
        (add_text(line) ? has_long_line : has_short_line) = true;
    }
    return (has_long_line && !has_short_line) || (add_text(secret) && !has_short_line);
  }

  [[nodiscard]] bool empty() const noexcept { return texts_.empty(); }

  /// What can be passed on after these bytes. Secrets that overlap share one mark.
  [[nodiscard]] std::string apply(std::string_view bytes, Stream& stream, bool is_end) const {
    const std::string_view text = stream.held.append(bytes);
    std::string shown;
    std::size_t at = 0;
    for (; at < text.size(); ++at) {
      const std::string_view rest = text.substr(at);
      if (rest.size() == 1 || beginnings_[beginning_of(rest)]) {
        if (!is_end && may_become_secret(rest)) break;
        const std::size_t size = longest_at(rest);
        if (size > 0 && at >= stream.covered) shown += "***";
        stream.covered = std::max(stream.covered, at + size);
      }
      if (at >= stream.covered) shown += text[at];
    }
    stream.held.erase(0, at);
    stream.covered -= std::min(stream.covered, at);
    return shown;
  }

 private:
  static std::string_view without_margins(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
    return text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
  }
  static std::size_t beginning_of(std::string_view text) {
    return std::size_t{static_cast<unsigned char>(text[0])} << 8 | static_cast<unsigned char>(text[1]);
  }

  bool add_text(std::string_view text) {
    if (text.size() < min_size) return false;
    std::string escaped;
    for (const char c : text) escaped.append(c == '"' || c == '\\' ? "\\" : "") += c;
    for (const std::string_view form : {text, std::string_view(escaped)})
      beginnings_.set(beginning_of(*texts_.emplace(form).first));
    return true;
  }
  [[nodiscard]] bool may_become_secret(std::string_view rest) const {
    const auto next = texts_.upper_bound(rest);
    return next != texts_.end() && next->starts_with(rest);
  }
  [[nodiscard]] std::size_t longest_at(std::string_view rest) const {
    for (auto each = texts_.upper_bound(rest);
         each != texts_.begin() && (--each)->starts_with(rest.substr(0, min_size));)
      if (rest.starts_with(*each)) return each->size();
    return 0;
  }

  std::set<std::string, std::less<>> texts_;
  std::bitset<65536> beginnings_;  // their first two bytes, which rule out most positions
};

}  // namespace p2p
