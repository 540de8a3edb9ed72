#include "records/traces/otlp_settings.hpp"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>
#include <p2p/detail/base64.hpp>

#include "base/text/lower_case.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_batch = 2048;    // spans; about 2 MB of JSON
constexpr std::size_t max_queue = 65'536;  // spans; about 30 MB

bool is_token(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           std::string_view("!#$%&'*+-.^_`|~").contains(c);
  });
}

/// "a%20b" as "a b"; none when an escape is broken.
std::optional<std::string> percent_decoded(std::string_view text) {
  std::string out;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      out += text[at];
      continue;
    }
    unsigned byte = 0;
    const std::string_view digits = text.substr(at + 1, 2);
    const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16);
    if (digits.size() != 2 || read.ptr != digits.data() + 2) return std::nullopt;
    out += static_cast<char>(byte);
    at += 2;
  }
  return out;
}

class Reader {
 public:
  Reader(const OtlpSettings::Variables& variables, std::vector<std::string>& warnings)
      : variables_(variables), warnings_(warnings) {}

  /// An empty variable counts as unset.
  [[nodiscard]] std::string_view get(std::string_view name) const {
    const auto found = variables_.find(name);
    return found == variables_.end() ? std::string_view() : trimmed(found->second);
  }
  /// The one for traces, or else the one for all signals: OTEL_EXPORTER_OTLP_TRACES_<name>, OTEL_EXPORTER_OTLP_<name>.
  [[nodiscard]] std::string exporter_variable(std::string_view name) const {
    std::string own = fmt::format("OTEL_EXPORTER_OTLP_TRACES_{}", name);
    return get(own).empty() ? fmt::format("OTEL_EXPORTER_OTLP_{}", name) : own;
  }

  [[nodiscard]] bool is_turned_off() {
    constexpr std::string_view disabled = "OTEL_SDK_DISABLED", exporters = "OTEL_TRACES_EXPORTER";
    if (lower_case(get(disabled)) == "true") return true;
    warn_unless(disabled, {"false"}, "expected true or false; false is used instead");
    const bool uses_otlp = get(exporters).empty() || lower_case(get(exporters)).contains("otlp");
    warn_unless(exporters, {"otlp", "none"},
                uses_otlp ? "only otlp is supported; the other exporters are ignored"
                          : "traces are not exported: only otlp and none are supported");
    if (!uses_otlp) return true;
    const std::string protocol = exporter_variable("PROTOCOL");
    if (lower_case(get(protocol)) != "grpc") {
      warn_unless(protocol, {"http/json"}, "only http/json is supported, and is used instead");
      return false;
    }
    warn(protocol,
         "traces are not exported: only http/json is supported; use the collector's HTTP port, usually 4318, "
         "and set this variable to http/json");
    return true;
  }

  /// The variables of the specification that would change the export, and have no effect here.
  void warn_of_unsupported() {
    warn_unless(exporter_variable("COMPRESSION"), {"none"}, "not supported; traces are sent uncompressed");
    warn_unless("OTEL_PROPAGATORS", {"tracecontext"}, "only tracecontext is supported, and is used instead");
    for (const char* name : {"CLIENT_CERTIFICATE", "CLIENT_KEY"})
      warn_unless(exporter_variable(name), {}, "not supported; no client certificate is sent");
    for (const char* name : {"OTEL_CONFIG_FILE", "OTEL_EXPERIMENTAL_CONFIG_FILE"})
      warn_unless(name, {}, "not supported; the file is not read");
  }

  void read_number(std::string_view name, std::size_t least, std::size_t most, std::size_t& value) {
    const std::string_view text = get(name);
    if (text.empty()) return;
    std::size_t number = 0;
    const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
    if (read.ec == std::errc() && read.ptr == text.data() + text.size() && number >= least && number <= most)
      value = number;
    else
      warn(name, fmt::format("expected a number from {} to {}; {} is used instead", least, most, value));
  }
  void read_milliseconds(std::string_view name, std::chrono::milliseconds& value) {
    auto number = static_cast<std::size_t>(value.count());
    read_number(name, 1, 3'600'000, number);
    value = std::chrono::milliseconds(number);
  }

  /// "key=value,key=value" with percent-encoded values.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> read_pairs(std::string_view name) {
    std::vector<std::pair<std::string, std::string>> pairs;
    std::string_view text = get(name);
    while (!text.empty()) {
      const std::string_view entry = trimmed(text.substr(0, text.find(',')));
      text.remove_prefix(
          std::min(text.size(), text.find(',') == text.npos ? text.size() : text.find(',') + 1));
      if (entry.empty()) continue;
      const auto equals = entry.find('=');
      const auto key = percent_decoded(trimmed(entry.substr(0, equals)));
      const auto value =
          equals == entry.npos ? std::nullopt : percent_decoded(trimmed(entry.substr(equals + 1)));
      if (key && !key->empty() && value)
        pairs.emplace_back(*key, *value);
      else  // the text may be a secret
        warn(name,
             "one of its comma-separated entries is ignored, because it does not have the form key=value or "
             "has an invalid % escape; write a literal % as %25");
    }
    return pairs;
  }

  [[nodiscard]] std::string read_headers(std::string_view name) {
    std::string lines;
    for (const auto& [key, value] : read_pairs(name)) {
      const bool is_printable =
          std::ranges::all_of(value, [](char c) { return c == '\t' || (c >= ' ' && c != 0x7f); });
      if (is_token(key) && is_printable)
        lines += key + ": " + value + "\r\n";
      else
        warn(name,
             "a header is not sent to the trace collector, because it has characters that HTTP does not "
             "allow; check this variable for line breaks, and for spaces in header names");
    }
    return lines;
  }

  void read_sampler(TraceSampler& sampler) {
    constexpr std::string_view name = "OTEL_TRACES_SAMPLER", argument = "OTEL_TRACES_SAMPLER_ARG";
    const std::string sampler_name = lower_case(get(name));
    std::string_view text = sampler_name;
    if (text.empty()) return;
    constexpr std::string_view parent = "parentbased_";
    const bool follows_parent = text.starts_with(parent);
    if (follows_parent) text.remove_prefix(parent.size());
    if (text != "always_on" && text != "always_off" && text != "traceidratio")
      return warn(name,
                  "expected always_on, always_off or traceidratio, with or without the prefix parentbased_; "
                  "parentbased_always_on is used instead");
    sampler.follows_parent = follows_parent;
    if (text == "always_off") sampler.ratio = 0;
    if (text != "traceidratio" || get(argument).empty()) return;
    const std::string_view share = get(argument);
    double ratio = 0;
    const auto read = std::from_chars(share.data(), share.data() + share.size(), ratio);
    if (read.ec == std::errc() && read.ptr == share.data() + share.size() && ratio >= 0 && ratio <= 1)
      sampler.ratio = ratio;
    else
      warn(argument, "expected a number from 0 to 1; 1 is used instead");
  }

  void warn(std::string_view name, std::string_view what) {
    warnings_.push_back(fmt::format("{}: {}", name, what));
  }

 private:
  void warn_unless(std::string_view name, std::initializer_list<std::string_view> supported,
                   std::string_view what) {
    const std::string value = lower_case(get(name));
    if (!value.empty() && std::ranges::find(supported, value) == supported.end()) warn(name, what);
  }

  const OtlpSettings::Variables& variables_;
  std::vector<std::string>& warnings_;
};

/// Removes "USER:PASSWORD@" from the part of a URL that follows the scheme, and returns it as a header line.
Result<std::string> take_credentials(std::string_view& url) {
  const auto host_end = std::min(url.find_first_of("/?#"), url.size());
  const auto at = url.rfind('@');
  if (at == url.npos) return std::string();
  const auto credentials = at < host_end ? percent_decoded(url.substr(0, at)) : std::nullopt;
  if (!credentials)  // the message must not quote the URL
    return fail(Errc::invalid_params,
                "the URL has an @ in its path, or one of / ? # % in its password; percent-encode it, such as "
                "%40 for @");
  url.remove_prefix(at + 1);
  return "Authorization: Basic " + detail::to_base64(*credentials + (credentials->contains(':') ? "" : ":")) +
         "\r\n";
}

/// The URL of a signal's own variable is used as it is; the path of traces is added to the common one.
Result<void> read_url(std::string_view url, bool is_common, OtlpSettings& settings) {
  const auto scheme = url.find("://");
  const std::string name = lower_case(url.substr(0, scheme == url.npos ? 0 : scheme));
  if (name != "http" && name != "https")
    return fail(Errc::invalid_params, "expected a URL such as http://collector:4318");
  settings.is_secured = name == "https";
  std::string_view rest = url.substr(scheme + 3);
  Result<std::string> authorization = take_credentials(rest);
  if (!authorization) return fail(authorization.error());
  settings.headers = Secret(*std::move(authorization));
  rest = rest.substr(0, rest.find('#'));
  const auto end = std::min(rest.find_first_of("/?"), rest.size());
  const std::string host(rest.substr(0, end));
  auto server = split_host_port(host, settings.is_secured ? 443 : 80);
  if (!server) return fail(server.error());
  settings.server = *std::move(server);
  settings.target = rest.substr(end);
  if (!settings.target.starts_with('/')) settings.target.insert(0, "/");
  if (is_common) settings.target += settings.target.ends_with('/') ? "v1/traces" : "/v1/traces";
  if (!std::ranges::all_of(settings.target, [](char c) { return c > ' ' && c <= '~'; }))
    return fail(Errc::invalid_params,
                "the path of the URL has a space, a control character or a non-ASCII character; "
                "percent-encode it, such as %20 for a space");
  settings.url = name + "://" + host + settings.target.substr(0, settings.target.find('?'));
  return {};
}

}  // namespace

std::optional<OtlpSettings> OtlpSettings::read(const Variables& variables,
                                               std::vector<std::string>& warnings) {
  Reader reader(variables, warnings);
  const std::string endpoint = reader.exporter_variable("ENDPOINT");
  if (reader.get(endpoint).empty() || reader.is_turned_off()) return std::nullopt;
  OtlpSettings settings;
  if (const auto url = read_url(reader.get(endpoint), !endpoint.contains("TRACES"), settings); !url) {
    reader.warn(endpoint, "traces are not exported: " + url.error().message());
    return std::nullopt;
  }
  std::string headers = reader.read_headers(reader.exporter_variable("HEADERS"));
  if (!("\n" + lower_case(headers)).contains("\nauthorization:")) headers += settings.headers.reveal();
  settings.headers = Secret(std::move(headers));
  reader.warn_of_unsupported();
  settings.ca_file = reader.get(reader.exporter_variable("CERTIFICATE"));
  reader.read_milliseconds(reader.exporter_variable("TIMEOUT"), settings.timeout);
  reader.read_milliseconds("OTEL_BSP_SCHEDULE_DELAY", settings.interval);
  reader.read_number("OTEL_BSP_MAX_QUEUE_SIZE", 1, max_queue, settings.queue);
  reader.read_number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 1, max_batch, settings.batch);
  settings.batch = std::min(settings.batch, settings.queue);
  reader.read_sampler(settings.sampler);
  settings.resource = reader.read_pairs("OTEL_RESOURCE_ATTRIBUTES");
  if (const auto name = reader.get("OTEL_SERVICE_NAME"); !name.empty()) {
    std::erase_if(settings.resource, [](const auto& attribute) { return attribute.first == "service.name"; });
    settings.resource.emplace_back("service.name", name);
  }
  return settings;
}

}  // namespace p2p
