// SecretMask: replaces secrets in a stream of bytes with ***. The result does not depend on how the stream is split.
//
//   mask.add(password);
//   SecretMask::Stream stream;
//   print(mask.apply(piece, stream, false));  // for each piece
//   print(mask.apply({}, stream, true));
//
// Each line of a secret is masked by itself, because programs indent lines, change their ends and log them one by one.
// It also finds the quoted forms of quoted_character.hpp. It prevents accidents only: encodings such as base64 pass.
//
// It has no source file, because the service `system` does not link base. Threads: const functions any.
#pragma once

#include <algorithm>
#include <bitset>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/quoted_character.hpp"

namespace p2p {

class SecretMask {
 public:
  /// Bytes. Shorter texts occur in any output, where the marks would also give them away.
  static constexpr std::size_t min_size = 4;

  struct Stream {
    std::string held;         ///< may be the beginning of a secret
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
    std::size_t at = 0, escape = 0;
    for (; at < text.size(); ++at) {
      const std::string_view rest = text.substr(at);
      if (may_begin_secret(rest)) {
        if (escape <= at) escape = text.find_first_of(QuotedCharacter::marks, at);
        Match match = plain_match(rest);
        // Not within a mark, where a secret that repeats itself would take quadratic time.
        if (escape != text.npos && at >= stream.covered) add_quoted_match(rest, escape - at, match);
        if (!is_end && match.may_grow) break;
        if (match.size > 0 && at >= stream.covered) shown += "***";
        stream.covered = std::max(stream.covered, at + match.size);
      }
      if (at >= stream.covered) shown += text[at];
    }
    stream.held.erase(0, at);
    stream.covered -= std::min(stream.covered, at);
    return shown;
  }

 private:
  using Texts = std::vector<std::string>;

  struct Match {
    std::size_t size = 0;
    bool may_grow = false;  // with more text
  };

  /// The secrets whose first `matched` bytes are a reading of the first `read` bytes of a text.
  struct Candidates {
    std::size_t read, matched;
    Texts::const_iterator first, last;

    [[nodiscard]] Candidates after(std::size_t size, std::string_view bytes) const {
      const auto left = std::ranges::equal_range(first, last, bytes, {}, [&](std::string_view secret) {
        return secret.substr(matched, bytes.size());
      });
      return {read + size, matched + bytes.size(), left.begin(), left.end()};
    }
    auto operator<=>(const Candidates&) const = default;
  };

  static std::string_view without_margins(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
    return text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
  }
  static std::size_t pair_of(char first, char second) {
    return std::size_t{static_cast<unsigned char>(first)} << 8 | static_cast<unsigned char>(second);
  }
  static bool is_never_quoted(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  }

  bool add_text(std::string_view text) {
    if (text.size() < min_size) return false;
    const auto place = std::ranges::lower_bound(texts_, text, std::less<>());
    if (place == texts_.end() || *place != text) texts_.emplace(place, text);
    first_bytes_.set(static_cast<unsigned char>(text[0]));
    beginnings_.set(pair_of(text[0], text[1]));
    for (const char mark : QuotedCharacter::marks) beginnings_.set(pair_of(text[0], mark));
    if (text[0] == '\'') beginnings_.set(pair_of('\'', '"'));
    if (!is_never_quoted(text[0])) may_begin_with_escape_ = true;
    return true;
  }
  [[nodiscard]] bool may_begin_secret(std::string_view rest) const {
    if (may_begin_with_escape_ && (rest[0] == '\\' || rest[0] == '%')) return true;
    return rest.size() == 1 ? first_bytes_[static_cast<unsigned char>(rest[0])]
                            : beginnings_[pair_of(rest[0], rest[1])];
  }
  [[nodiscard]] Match plain_match(std::string_view rest) const {
    auto each = std::ranges::upper_bound(texts_, rest, std::less<>());
    const bool may_grow = each != texts_.end() && each->starts_with(rest);
    while (each != texts_.begin() && (--each)->starts_with(rest.substr(0, min_size)))
      if (rest.starts_with(*each)) return {each->size(), may_grow};
    return {0, may_grow};
  }
  /// Follows all readings at once. The first `plain` bytes contain no escape.
  void add_quoted_match(std::string_view rest, std::size_t plain, Match& match) const {
    std::set<Candidates> open;
    const auto follow = [&](const Candidates& next) {
      if (next.first == next.last) return;
      if (next.first->size() == next.matched) match.size = std::max(match.size, next.read);
      if ((next.last - 1)->size() > next.matched) open.insert(next);
    };
    follow(Candidates{0, 0, texts_.begin(), texts_.end()}.after(plain, rest.substr(0, plain)));
    while (!open.empty()) {
      const Candidates now = open.extract(open.begin()).value();
      const QuotedCharacter next(rest.substr(now.read));
      if (next.is_cut()) match.may_grow = true;
      for (const auto& [size, bytes] : next.readings()) follow(now.after(size, bytes));
    }
  }

  Texts texts_;  // sorted
  std::bitset<256> first_bytes_;
  std::bitset<65536> beginnings_;  // their first two bytes, which rule out most positions
  bool may_begin_with_escape_ = false;
};

}  // namespace p2p
