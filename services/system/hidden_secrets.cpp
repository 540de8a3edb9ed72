#include "hidden_secrets.hpp"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

namespace system_service {
namespace {

constexpr std::size_t nowhere = std::string_view::npos;
constexpr std::string_view white_space = " \t\r\n", quote_marks = "\"'\\";
constexpr std::size_t min_token_bytes = 8;  // after its prefix; shorter ones are ordinary words

constexpr auto token_prefixes = std::to_array<std::string_view>(
    {"p2pj1.", "p2pc1.", "p2pk1.", "eyJ", "ghp_", "gho_", "ghs_", "github_pat_", "glpat-", "xoxb-", "xoxp-",
     "sk-", "sk_live_", "hvs.", "tskey-"});

struct ShortOption {
  std::string_view program;  ///< the beginning of its name
  std::string_view option;
  bool takes_next_word = true;  ///< false: `mysql -p shop` asks for the password of the database `shop`
  char after = '\0';            ///< the value is USER, this character and the password
};

constexpr auto short_options = std::to_array<ShortOption>({{"mysql", "-p", false},
                                                           {"mariadb", "-p", false},
                                                           {"7z", "-p", false},
                                                           {"sshpass", "-p"},
                                                           {"mongo", "-p"},
                                                           {"login", "-p"},  // docker login, podman login
                                                           {"redis-cli", "-a"},
                                                           {"valkey-cli", "-a"},
                                                           {"ldap", "-w"},
                                                           {"ipmitool", "-P"},
                                                           {"sqlcmd", "-P"},
                                                           {"mosquitto_", "-P"},
                                                           {"smbclient", "-U", true, '%'},
                                                           {"curl", "-u", true, ':'}});

bool is_name_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-' ||
         c == '.';
}

std::string in_lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return lower;
}

std::string_view without_quotes(std::string_view word) {
  const std::size_t first = word.find_first_not_of(quote_marks);
  if (first == nowhere) return {};
  return word.substr(first, word.find_last_not_of(quote_marks) + 1 - first);
}

bool is_secret_name(std::string_view written) {
  if (written == "PWD" || written == "OLDPWD" || written.starts_with("--no-")) return false;
  const std::string name = in_lower_case(written);
  const auto ends_with_any = [&](std::initializer_list<std::string_view> ends) {
    return std::ranges::any_of(ends, [&](std::string_view end) { return name.ends_with(end); });
  };
  if (ends_with_any({"file", "path", "dir", "stdin", "bypass"})) return false;
  return name.contains("passw") || name.contains("secret") ||
         ends_with_any({"pass", "passphrase", "pwd", "-pw", "_pw", "token", "key", "credential",
                        "credentials", "auth", "authorization", "claim", "cookie"});
}

bool is_secret_option(std::string_view word) {
  return word.starts_with('-') && !word.contains('=') && is_secret_name(word);
}

/// Where the value begins in a word with NAME=VALUE or "NAME":VALUE, if the name is that of a secret.
std::size_t named_secret_at(std::string_view word) {
  for (std::size_t mark = word.find_first_of("=:"); mark != nowhere;
       mark = word.find_first_of("=:", mark + 1)) {
    std::size_t end = mark;
    while (end > 0 && quote_marks.contains(word[end - 1])) --end;
    std::size_t begin = end;
    while (begin > 0 && is_name_character(word[begin - 1])) --begin;
    const bool is_path_or_user = word[mark] == ':' && begin > 0 && word[begin - 1] == '/';
    if (!is_path_or_user && is_secret_name(word.substr(begin, end - begin))) return mark + 1;
  }
  return nowhere;
}

/// A password may contain / and @ that should have been escaped, so it reaches to the last @.
std::string hide_url_password(std::string word) {
  const std::size_t at = word.rfind('@');
  for (std::size_t scheme = word.find("://"); at != nowhere && scheme < at;
       scheme = word.find("://", scheme + 3)) {
    const std::size_t colon = word.find_first_of(":/", scheme + 3);
    if (colon >= at || word[colon] != ':') continue;
    const std::size_t after_digits = word.find_first_not_of("0123456789", colon + 1);
    const bool is_port = after_digits > colon + 1 && word[after_digits] == '/';
    if (!is_port) return word.replace(colon + 1, at - colon - 1, hidden_mark);
  }
  return word;
}

std::string hide_known_tokens(std::string_view word) {
  std::string shown;
  while (!word.empty()) {
    const auto size =
        static_cast<std::size_t>(std::ranges::find_if_not(word, is_name_character) - word.begin());
    const std::string_view run = word.substr(0, std::max<std::size_t>(size, 1));
    const bool is_token = std::ranges::any_of(token_prefixes, [&](std::string_view prefix) {
      return run.starts_with(prefix) && run.size() >= prefix.size() + min_token_bytes;
    });
    shown += is_token ? hidden_mark : run;
    word.remove_prefix(run.size());
  }
  return shown;
}

/// The length of the first word of `text` for a shell: white space within quotes belongs to it.
std::size_t shell_word_size(std::string_view text) {
  char quote = '\0';
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '\\' && quote != '\'')
      ++at;
    else if (quote != '\0')
      quote = c == quote ? '\0' : quote;
    else if (c == '"' || c == '\'')
      quote = c;
    else if (white_space.contains(c))
      return at;
  }
  return text.size();
}

/// The value of a header may have several words; it reaches to the quotation mark that closes the header.
std::size_t header_value_size(std::string_view text) {
  return std::min(text.find_first_of("\"'", 1), text.size());
}

/// Reads the words of one command line in their order, because a word can make the next one a secret.
class SecretHider {
 public:
  /// `is_script`: its words are separate arguments for a shell. Otherwise a secret at its beginning reaches to its end.
  std::string hide_in(std::string_view text, bool is_script) {
    std::string shown;
    for (bool is_first = true; !text.empty(); is_first = false) {
      const std::size_t blanks = std::min(text.find_first_not_of(white_space), text.size());
      shown += text.substr(0, blanks);
      text.remove_prefix(blanks);
      if (text.empty()) break;
      std::size_t size = std::min(text.find_first_of(white_space), text.size());
      const std::string word = hide_url_password(std::string(text.substr(0, size)));
      const bool is_header_value = is_header_;
      const std::size_t secret = secret_at(word);
      shown += hide_known_tokens(std::string_view(word).substr(0, secret));
      if (secret != nowhere) size = is_first && !is_script ? text.size() : shell_word_size(text);
      if (secret != nowhere && is_header_value)
        size = is_script ? std::max(size, header_value_size(text)) : text.size();
      if (secret != nowhere && (secret < word.size() || size > word.size())) shown += hidden_mark;
      text.remove_prefix(size);
    }
    return shown;
  }

 private:
  enum class Next { ordinary, secret, user_and_password };

  /// Where a secret begins in the word; it reaches to the end.
  std::size_t secret_at(std::string_view word) {
    const std::string_view bare = without_quotes(word);
    const std::string lower = in_lower_case(bare);
    const Next expected = std::exchange(next_, Next::ordinary);
    if (lower == "bearer" ||
        (expected == Next::secret && is_header_ && (lower == "basic" || lower == "token")))
      return expect(Next::secret);
    is_header_ = false;
    if (expected == Next::secret) {
      // The option before may have been a flag, and this word another option that takes a secret.
      if (is_secret_option(bare)) next_ = Next::secret;
      return 0;
    }
    if (expected == Next::user_and_password) return password_after_user(word);
    const auto option = std::ranges::find_if(
        options_, [&](const ShortOption* each) { return bare.starts_with(each->option); });
    if (option != options_.end()) return short_option_value(**option, word);
    if (const std::size_t value = named_secret_at(word); value != nowhere) {
      is_header_ = value == word.size() && word.ends_with(':');
      return is_header_ ? expect(Next::secret) : value;
    }
    if (bare == "--user" || bare == "--proxy-user") return expect(Next::user_and_password);
    if (bare.starts_with("--user=") || bare.starts_with("--proxy-user=")) return password_after_user(word);
    if (is_secret_option(bare)) return expect(Next::secret);
    note_program(bare);
    return nowhere;
  }

  std::size_t expect(Next next) {
    next_ = next;
    return nowhere;
  }

  /// In other programs, `--user 1000:1000` is a user and a group.
  [[nodiscard]] std::size_t password_after_user(std::string_view word) const {
    std::size_t mark = nowhere;
    for (const ShortOption* option : options_)
      if (option->after != '\0') mark = std::min(mark, word.find(option->after));
    return mark == nowhere ? nowhere : mark + 1;
  }

  std::size_t short_option_value(const ShortOption& option, std::string_view word) {
    const bool is_alone = without_quotes(word) == option.option;
    if (option.after != '\0') return is_alone ? expect(Next::user_and_password) : password_after_user(word);
    if (option.program == "sshpass") std::erase(options_, &option);  // the next -p is the port of ssh
    if (!is_alone) return word.find('-') + option.option.size();
    return expect(option.takes_next_word ? Next::secret : Next::ordinary);
  }

  /// The program need not be the first word: `sudo mysql`, `cd /srv && mysql`.
  void note_program(std::string_view word) {
    const std::string_view name = word.substr(word.find_last_of("/=(;|&`") + 1);  // npos + 1 is 0
    for (const ShortOption& option : short_options) {
      if (option.program == "login" ? name != option.program : !name.starts_with(option.program)) continue;
      std::erase(options_, &option);
      options_.insert(options_.begin(), &option);
    }
  }

  Next next_ = Next::ordinary;
  bool is_header_ = false;                   // the last word was a name with a colon
  std::vector<const ShortOption*> options_;  // of the programs that were named so far, the latest first
};

}  // namespace

std::vector<std::string> hide_secret_arguments(const std::vector<std::string>& arguments) {
  SecretHider hider;
  std::vector<std::string> shown;
  shown.reserve(arguments.size());
  bool is_script = false;
  for (const std::string& argument : arguments) {
    shown.push_back(hider.hide_in(argument, is_script));
    is_script = argument == "-c";
  }
  return shown;
}

std::string hide_secrets(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    shown += SecretHider().hide_in(line, true);
    if (line.size() < text.size()) shown += '\n';
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  return shown;
}

}  // namespace system_service
