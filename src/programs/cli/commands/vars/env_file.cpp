#include "cli/commands/vars/env_file.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/trimmed.hpp"
#include "base/utf16.hpp"
#include "base/utf8.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

class EnvReader {
 public:
  /// Every line of `text` ends with a line feed.
  explicit EnvReader(std::string_view text) : rest_(text) {}

  Result<EnvFile> read() {
    while (!rest_.empty()) {
      first_line_ = line_;
      skip("\xEF\xBB\xBF");  // also where files were concatenated
      skip_blanks();
      if (!std::string_view("#;\n").contains(rest_.front()))
        if (auto added = assignment(); !added) return fail(added.error());
      take(rest_.find('\n') + 1);
    }
    return std::move(file_);
  }

 private:
  Result<void> assignment() {
    for (const std::string_view keyword : {"export ", "export\t", "declare -x "}) skip(keyword);
    name_ = trimmed(take(rest_.find_first_of("=\n")));
    // The last line of wrapped base64 must not become a name, since names are shown.
    if (!skip("=") || rest_.starts_with("=\n") || ends_wrapped_value())
      return refuse("expected NAME=VALUE; put a value of several lines in quotes");
    if (!is_var_name(name_)) return refuse(fmt::format("expected a name of {}", var_name_rule));
    wrapped_line_ = 0;
    const bool is_comment = skip_blanks() && rest_.starts_with('#');
    const Result<std::string> value = is_comment   ? std::string()
                                      : skip("'")  ? quoted('\'')
                                      : skip("\"") ? quoted('"')
                                                   : unquoted();
    if (!value) return fail(value.error());
    if (!is_utf8(*value)) return refuse("the value is not UTF-8 text; save the file as UTF-8");
    if (!file_.values.insert_or_assign(name_, *value).second) warn("is set again; the last value is used");
    return {};
  }

  /// An empty variable may also follow a key, but its name is in capitals or has an underscore.
  [[nodiscard]] bool ends_wrapped_value() const {
    return line_ == wrapped_line_ && rest_.starts_with('\n') && name_.size() % 4 == 3 &&
           !name_.contains('_') && std::ranges::any_of(name_, [](char letter) { return letter >= 'a'; });
  }

  std::string unquoted() {
    const std::string_view line = take(rest_.find('\n'));
    const std::string_view value = trimmed(line.substr(0, std::min(line.find(" #"), line.find("\t#"))));
    constexpr std::size_t narrowest_wrap = 32;
    if (line.size() >= narrowest_wrap && line.find_first_of(" =:.") == line.npos) wrapped_line_ = line_ + 1;
    warn_of_references(value);
    for (const std::string_view mark : {"`", "“", "”", "„", "‘", "’", "«"})
      if (value.starts_with(mark)) warn("is in quotes other than ' or \", which stay in the value");
    if (value.contains("\u00A0") || value.contains("\u200B"))
      warn("has a no-break or zero-width space, which stays in the value and starts no comment");
    return std::string(value);
  }

  Result<std::string> quoted(char quote) {
    constexpr std::string_view escapes = "nrt\"\\$`", meanings = "\n\r\t\"\\$`";
    const std::string_view whole = rest_;
    std::string value;
    for (;;) {
      if (rest_.empty()) return refuse("the quote is never closed; add the closing quote");
      const char next = take(1).front();
      const bool is_escape = quote == '"' && next == '\\';
      // A shell writes an apostrophe within single quotes in one of these two ways.
      if (next == quote && (quote == '"' || !(skip("\\''") || skip("\"'\"'")))) break;
      if (is_escape && skip("\n")) continue;
      value += is_escape && escapes.contains(rest_.front()) ? meanings[escapes.find(take(1))] : next;
    }
    if (quote == '"') warn_of_references(whole.substr(0, whole.size() - rest_.size()));
    skip(";");
    skip_blanks();
    if (rest_.starts_with('\n') || rest_.starts_with('#')) return value;
    return refuse(fmt::format(
        "text follows the closing quote on line {}; close each quote, and write \\\" within double quotes",
        line_));
  }

  void warn_of_references(std::string_view written) {
    for (std::size_t at = 0; at + 1 < written.size(); at += written[at] == '\\' ? 2U : 1U)
      if (const std::string_view next = written.substr(at + 1, 1);
          written[at] == '$' && (next == "{" || next == "(" || is_var_name(next)))
        return warn("seems to refer to a variable or a command; it is stored as written, without expansion");
  }

  std::string_view take(std::size_t count) {
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    line_ += std::ranges::count(taken, '\n');
    return taken;
  }
  bool skip(std::string_view text) { return rest_.starts_with(text) && !take(text.size()).empty(); }
  bool skip_blanks() { return !take(rest_.find_first_not_of(" \t")).empty(); }
  void warn(std::string_view what) {
    file_.warnings.push_back(fmt::format("line {}: {} {}", first_line_, name_, what));
  }
  [[nodiscard]] std::unexpected<Error> refuse(std::string_view why) const {
    return fail(Errc::invalid_params, fmt::format("line {}: {}", first_line_, why));
  }

  std::string_view rest_;
  std::ptrdiff_t line_ = 1, first_line_ = 1;
  std::ptrdiff_t wrapped_line_ = 0;  // follows what may be the first line of base64
  std::string name_;
  EnvFile file_;
};

}  // namespace

Result<EnvFile> EnvFile::parse(std::string_view bytes) {
  const Result<std::string> text = decode_utf16(bytes);
  if (!text) return fail(text.error());
  if (text->contains('\0'))
    return fail(Errc::invalid_params, "is binary, or UTF-16 without a byte order mark; save it as UTF-8");
  std::string lines;
  for (std::size_t at = 0; at < text->size(); ++at)
    if (text->compare(at, 2, "\r\n") != 0) lines += (*text)[at] == '\r' ? '\n' : (*text)[at];
  return EnvReader(lines + '\n').read();
}

}  // namespace p2p
