#include "cli/commands/vars/env_file.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/text/text_encoding.hpp"
#include "base/text/trimmed.hpp"
#include "base/text/utf8.hpp"
#include "cli/commands/vars/env_remarks.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

/// What \' within single quotes means. In a shell it ends the value with a backslash, while python-dotenv writes an apostrophe
/// that way. Earlier releases knew only the first, so that is preferred wherever it gives a valid file.
enum class EscapedQuote { ends_value, is_apostrophe };

class EnvReader {
 public:
  /// Every line of `text` ends with a line feed.
  EnvReader(std::string_view text, EscapedQuote preferred) : rest_(text), preferred_(preferred) {}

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
    const std::string_view written_name = take(rest_.find_first_of("=\n"));
    name_ = trimmed(written_name);
    if (!skip("=")) return refuse(env_line_mistake(name_));
    // The last line of wrapped base64 must not become a name, since names are shown.
    if (rest_.starts_with("=\n") || ends_wrapped_value())
      return refuse(
          "expected NAME=VALUE, but this looks like the end of base64; put a value of several lines, or a "
          "single =, in quotes");
    if (!is_var_name(name_)) return refuse(env_name_mistake(name_));
    wrapped_line_ = 0;
    const bool has_blanks = skip_blanks(), is_comment = has_blanks && rest_.starts_with('#');
    if (!written_name.ends_with(name_) || (has_blanks && !is_comment && !rest_.starts_with('\n')))
      warn("has a space beside =, which is ignored; a shell would not assign the value");
    const Result<std::string> value = is_comment   ? std::string()
                                      : skip("'")  ? single_quoted()
                                      : skip("\"") ? double_quoted()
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
    for (const std::string_view remark : unquoted_env_remarks(value)) warn(remark);
    return std::string(value);
  }

  Result<std::string> single_quoted() {
    const std::string_view whole = rest_;
    const std::ptrdiff_t line = line_;
    Result<std::string> value = single_quoted(preferred_);
    if (value || preferred_ == EscapedQuote::is_apostrophe) return value;
    rest_ = whole;
    line_ = line;
    return single_quoted(EscapedQuote::is_apostrophe);
  }

  Result<std::string> single_quoted(EscapedQuote meaning) {
    const bool has_escapes = meaning == EscapedQuote::is_apostrophe;
    std::string value;
    bool has_apostrophe = false;
    for (;;) {
      if (rest_.empty()) return refuse("the single quote is never closed; add the closing quote");
      if (has_escapes && skip("\\\\")) {
        value += "\\\\";
      } else if (has_escapes && skip("\\'")) {
        value += '\'';
        has_apostrophe = true;
      } else if (skip("'\\''") || skip("'\"'\"'")) {  // the two ways in which a shell writes an apostrophe
        value += '\'';
      } else if (skip("'")) {
        break;
      } else {
        value += take(1);
      }
    }
    if (!ends_after_quote())
      return refuse_after_quote(
          R"(an apostrophe ends single quotes; write it as '\'' or \', or use double quotes)");
    if (has_apostrophe)
      warn(R"(has \' in single quotes, which is read as an apostrophe; a shell would end the quotes there)");
    if (has_apostrophe && value.contains("\\\\"))
      warn("has two backslashes in a row, which both stay; python-dotenv would keep one");
    if (value.ends_with('\\') && rest_.substr(0, rest_.find('\n')).contains('\''))
      warn(R"(ends at \' with a backslash, and the rest is a comment; for an apostrophe, use double quotes)");
    return value;
  }

  Result<std::string> double_quoted() {
    constexpr std::string_view escapes = "nrt\"\\$`", meanings = "\n\r\t\"\\$`";
    const std::string_view whole = rest_;
    const bool escapes_own_end = trimmed(whole.substr(0, whole.find('\n'))).ends_with("\\\"");
    constexpr std::string_view escaped_end =
        R"(a backslash escapes the closing quote; write \\ for it, or use single quotes)";
    std::string value;
    while (!skip("\"")) {
      if (rest_.empty())
        return refuse(escapes_own_end ? escaped_end
                                      : "the double quote is never closed; add the closing quote");
      const char next = take(1).front();
      if (next == '\\' && skip("\n")) continue;
      value += next == '\\' && escapes.contains(rest_.front()) ? meanings[escapes.find(take(1))] : next;
    }
    for (const std::string_view remark :
         double_quoted_env_remarks(whole.substr(0, whole.size() - rest_.size())))
      warn(remark);
    if (ends_after_quote()) return value;
    if (escapes_own_end && line_ != first_line_) return refuse(escaped_end);
    return refuse_after_quote(R"(a double quote ends the value; write \" within double quotes)");
  }

  /// Whether at most a comment follows.
  bool ends_after_quote() {
    if (rest_.starts_with('#'))
      warn("has # right after its closing quote, which starts a comment; a shell would add it to the value");
    skip(";");
    skip_blanks();
    return rest_.starts_with('\n') || rest_.starts_with('#');
  }

  /// `inner_quote`: the cause if the line has further quotes.
  [[nodiscard]] std::unexpected<Error> refuse_after_quote(std::string_view inner_quote) const {
    const std::string_view rest = rest_.substr(0, rest_.find('\n'));
    if (line_ != first_line_)
      return refuse(
          fmt::format("the quote is closed only on line {}, where text follows it; add the closing quote, or "
                      "escape that one",
                      line_));
    if (rest.contains('=') && is_var_name(rest.substr(0, rest.find('='))))
      return refuse("a second assignment follows the closing quote; give each its own line");
    if (rest.find_first_of("'\"") != rest.npos) return refuse(inner_quote);
    return refuse("text follows the closing quote; move it into the quotes, or begin a comment with #");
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
  const EscapedQuote preferred_;
  std::ptrdiff_t line_ = 1, first_line_ = 1;
  std::ptrdiff_t wrapped_line_ = 0;  // follows what may be the first line of base64
  std::string name_;
  EnvFile file_;
};

}  // namespace

Result<EnvFile> EnvFile::parse(std::string_view bytes) {
  const Result<std::string> text = decode_text(bytes);
  if (!text) return fail(text.error());
  if (text->contains('\0'))
    return fail(Errc::invalid_params, "is binary, or UTF-16 without a byte order mark; save it as UTF-8");
  std::string lines;
  for (std::size_t at = 0; at < text->size(); ++at)
    if (text->compare(at, 2, "\r\n") != 0) lines += (*text)[at] == '\r' ? '\n' : (*text)[at];
  lines += '\n';
  Result<EnvFile> file = EnvReader(lines, EscapedQuote::ends_value).read();
  if (file) return file;
  Result<EnvFile> other =
      EnvReader(lines, EscapedQuote::is_apostrophe).read();  // \' may end a line within a value
  return other ? other : file;
}

}  // namespace p2p
