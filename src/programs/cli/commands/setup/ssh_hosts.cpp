#include "cli/commands/setup/ssh_hosts.hpp"

#include <algorithm>
#include <charconv>
#include <set>

#include <fmt/format.h>
#include <fnmatch.h>

#include "base/text/lower_case.hpp"
#include "bridge/name_ranges.hpp"

namespace p2p {
namespace {

constexpr std::string_view ssh_scheme = "ssh://";

bool is_decimal(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == text.npos;
}

/// Where the host begins. A user's name may contain @ too.
std::size_t after_ssh_user(std::string_view text) {
  if (const std::size_t at = text.rfind('@'); at != text.npos) return at + 1;
  return text.starts_with(ssh_scheme) ? ssh_scheme.size() : 0;
}

/// The position of the ] in "[fd00::7]" or "[web-1]:2222", where brackets are no range; otherwise npos.
std::size_t end_of_bracketed_host(std::string_view text) {
  const std::size_t begin = after_ssh_user(text), close = text.find_first_of("[]", begin + 1);
  if (!text.substr(begin).starts_with('[') || close == text.npos || text[close] != ']') return text.npos;
  return close + 1 == text.size() || text[close + 1] == ':' ? close : text.npos;
}

/// [1-25] as [1:25], which no glob can mean.
std::string with_plain_ranges(std::string_view pattern) {
  std::string text(pattern);
  for (std::size_t open = text.find('['); open != text.npos; open = text.find('[', open + 1)) {
    const std::size_t dash = text.find_first_of("-[]", open + 1);
    if (dash == text.npos || text[dash] != '-') continue;
    const std::size_t close = text.find_first_of("[]", dash);
    if (close != text.npos && text[close] == ']' && is_decimal(pattern.substr(open + 1, dash - open - 1)) &&
        is_decimal(pattern.substr(dash + 1, close - dash - 1)))
      text[dash] = ':';
  }
  return text;
}

std::unexpected<Error> too_many_hosts() {
  return fail(Errc::invalid_params, fmt::format("more than {} names; use several commands", max_ssh_hosts));
}

/// Appends `glob` once for each letter or digit that its classes, such as [a-c], stand for.
Result<void> spell_out_classes(const std::string& glob, std::vector<std::string>& names) {
  const std::size_t open = glob.find('['), close = glob.find(']');
  if (open == glob.npos && close == glob.npos) {
    if (names.size() == max_ssh_hosts) return too_many_hosts();
    names.push_back(glob);
    return {};
  }
  const std::size_t known = names.size();
  if (open < close && close != glob.npos && glob[open + 1] != '!' && glob[open + 1] != '^') {
    const std::string brackets = glob.substr(open, close - open + 1);
    for (const char c : std::string_view("0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")) {
      if (::fnmatch(brackets.c_str(), std::string(1, c).c_str(), 0) != 0) continue;
      if (auto added = spell_out_classes(glob.substr(0, open) + c + glob.substr(close + 1), names); !added)
        return added;
    }
  }
  if (names.size() > known) return {};
  return fail(Errc::invalid_params, "invalid range; write [1-10], [01-10], [1,3,5-7] or [a-c]");
}

Result<std::vector<std::string>> spell_out_hosts(const std::string& term) {
  const std::size_t close = end_of_bracketed_host(term), literal = close == term.npos ? 0 : close + 1;
  Result<std::vector<std::string>> texts = spell_out_names(std::string_view(term).substr(literal));
  if (!texts) return fail(Errc::invalid_params, "--ssh " + term + ": " + texts.error().message());
  for (std::string& text : *texts) text.insert(0, term, 0, literal);
  return texts;
}

/// Returns whether the term has matched a host.
Result<bool> exclude_hosts(const std::string& term, std::vector<SshHost>& hosts) {
  const Result<std::vector<std::string>> globs = spell_out_hosts(term);
  if (!globs) return fail(globs.error());
  const auto is_excluded = [&](const SshHost& host) {
    const std::string without_user = host.text.substr(after_ssh_user(host.text));
    return std::ranges::any_of(*globs, [&](const std::string& glob) {
      return glob == host.text || glob == without_user ||
             ::fnmatch(glob.c_str(), host.destination.c_str(), FNM_CASEFOLD) == 0 ||
             ::fnmatch(glob.c_str(), host.name.c_str(), FNM_CASEFOLD) == 0;
    });
  };
  return std::erase_if(hosts, is_excluded) > 0;
}

Result<std::vector<SshHost>> included_hosts(const std::vector<std::string>& terms) {
  std::vector<SshHost> hosts;
  std::set<std::string> seen;
  for (const std::string& term : terms) {
    if (term.starts_with('!')) continue;
    const Result<std::vector<std::string>> texts = spell_out_hosts(term);
    if (!texts) return fail(texts.error());
    for (const std::string& text : *texts) {
      Result<SshHost> host = SshHost::parse(text);
      if (!host) return fail(host.error());
      if (seen.insert(text).second) hosts.push_back(*std::move(host));
    }
    if (hosts.size() > max_ssh_hosts)
      return fail(Errc::invalid_params, "--ssh: " + too_many_hosts().error().message());
  }
  return hosts;
}

}  // namespace

Result<SshHost> SshHost::parse(const std::string& text) {
  const auto refuse = [&text](std::string_view why) {
    return fail(Errc::invalid_params, fmt::format("--ssh: '{}' {}", text, why));
  };
  const std::size_t begin = after_ssh_user(text), close = end_of_bracketed_host(text);
  const bool is_bracketed = close != text.npos;
  std::string name = is_bracketed ? text.substr(begin + 1, close - begin - 1) : text.substr(begin);
  std::string port = is_bracketed ? text.substr(close + 1) : "";  // with its colon
  // Several colons are an IPv6 address, and other text after one is part of an alias in ssh's configuration.
  if (const std::size_t colon = name.find(':');
      !is_bracketed && colon != name.npos &&
      (colon + 1 == name.size() || is_decimal(name.substr(colon + 1)))) {
    port = name.substr(colon);
    name.resize(colon);
  }
  const auto is_unfit = [](unsigned char c) { return c <= ' ' || c >= 0x7f; };
  if (name.empty() || name.starts_with('-') || text.starts_with('-') || text.starts_with('@') ||
      std::ranges::any_of(text, is_unfit))
    return refuse("is not a host; expected [USER@]HOST[:PORT]");
  if (text.starts_with(ssh_scheme)) return SshHost{text, text, lower_case(name)};
  SshHost host{text, text.substr(0, begin) + name, lower_case(name)};
  if (port.empty()) return host;
  std::from_chars(port.data() + 1, port.data() + port.size(), host.port);
  if (!is_decimal(port.substr(1)) || host.port == 0)
    return refuse("has an invalid port; expected a number from 1 to 65535");
  return host;
}

Result<std::vector<std::string>> spell_out_names(std::string_view pattern) {
  Result<std::vector<std::string>> globs = expand_ranges(with_plain_ranges(pattern), max_ssh_hosts);
  if (!globs) return globs;
  std::vector<std::string> names;
  for (const std::string& glob : *globs)
    if (auto added = spell_out_classes(glob, names); !added) return fail(added.error());
  return names;
}

Result<SshHosts> parse_ssh_hosts(const std::vector<std::string>& terms) {
  Result<std::vector<SshHost>> included = included_hosts(terms);
  if (!included) return fail(included.error());
  SshHosts found{*std::move(included), {}};
  for (const std::string& term : terms) {
    if (!term.starts_with('!')) continue;
    const Result<bool> has_matched = exclude_hosts(term.substr(1), found.hosts);
    if (!has_matched) return fail(has_matched.error());
    if (!*has_matched) found.idle_exclusions.push_back(term);
  }
  if (found.hosts.empty())
    return fail(Errc::invalid_params, "--ssh: no host is left to set up; name one that is not excluded");
  return found;
}

}  // namespace p2p
