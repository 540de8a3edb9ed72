#include "notify/cluster_title.hpp"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/lower_case.hpp"
#include "base/text/utf8.hpp"
#include "model/definition_digest.hpp"
#include "model/documents/fields.hpp"
#include "notify/notify_table.hpp"

namespace p2p {
namespace {

/// White text is readable on each.
constexpr std::array<std::pair<std::string_view, std::string_view>, 9> named_accents{{{"red", "#b91c1c"},
                                                                                      {"orange", "#c2410c"},
                                                                                      {"yellow", "#a16207"},
                                                                                      {"green", "#15803d"},
                                                                                      {"teal", "#0f766e"},
                                                                                      {"blue", "#1d4ed8"},
                                                                                      {"purple", "#7e22ce"},
                                                                                      {"pink", "#be185d"},
                                                                                      {"gray", "#4b5563"}}};

Result<std::string> normalised_accent(std::string_view given) {
  std::string color = lower_case(given);
  if (color == "grey") color = "gray";
  for (const auto& [name, value] : named_accents)
    if (color == name) return std::string(value);
  const bool is_hex =
      color.starts_with('#') && color.find_first_not_of("0123456789abcdef", 1) == std::string::npos;
  if (color.empty() || (is_hex && color.size() == 7)) return color;
  if (is_hex && color.size() == 4) return fmt::format("#{0}{0}{1}{1}{2}{2}", color[1], color[2], color[3]);
  return fail(Errc::invalid_params,
              fmt::format("color (--color): expected #rrggbb, #rgb or one of {}",
                          fmt::join(std::views::keys(named_accents), ", ")),
              Value{{"member", "color"}});
}

/// Control characters, and those that are invisible, end a line, or reverse the text after them. Emoji and some scripts need
/// the joiners U+200C and U+200D.
bool disturbs_a_line(std::string_view character) {
  constexpr std::array<std::pair<char32_t, char32_t>, 8> ranges{{{0, 0x1F},
                                                                 {0x7F, 0x9F},
                                                                 {0x61C, 0x61C},
                                                                 {0x200B, 0x200B},
                                                                 {0x200E, 0x200F},
                                                                 {0x2028, 0x202E},
                                                                 {0x2060, 0x206F},
                                                                 {0xFEFF, 0xFEFF}}};
  char32_t code = static_cast<unsigned char>(character.front());
  if (character.size() > 1) code &= 0x7FU >> character.size();
  for (const char next : character.substr(1)) code = code << 6U | (static_cast<unsigned char>(next) & 0x3FU);
  return std::ranges::any_of(
      ranges, [code](const auto& range) { return range.first <= code && code <= range.second; });
}

Result<void> check_title_text(std::string_view title) {
  const auto invalid = [](const std::string& why) {
    return fail(Errc::invalid_params, "title: " + why, Value{{"member", "title"}});
  };
  if (title.starts_with(' ') || title.ends_with(' ')) return invalid("remove the spaces at its ends");
  for (std::size_t count = 1; !title.empty(); ++count) {
    const std::size_t length = utf8_length(title);
    if (length == 0) return invalid("expected text in UTF-8");
    if (disturbs_a_line(title.substr(0, length)))
      return invalid(
          fmt::format("character {} is a line break, a control character or invisible, such as a byte order "
                      "mark; remove it",
                      count));
    if (count > ClusterTitle::max_characters)
      return invalid(fmt::format("it has more than {} characters; shorten it", ClusterTitle::max_characters));
    title.remove_prefix(length);
  }
  return {};
}

constexpr std::array cluster_title_fields{
    field<&ClusterTitle::title>("title", "What people call the cluster; absent if it is not set")
        .omit_empty(),
    field<&ClusterTitle::color>("color", "The accent colour as #rrggbb; absent if it is not set")
        .omit_empty()};

constexpr std::array title_request_fields{
    field<&TitleRequest::title>("title",
                                "What people call the cluster, in up to 40 characters; empty removes it")
        .omit_empty(),
    field<&TitleRequest::color>("color",
                                "The accent colour: #rrggbb, #rgb, red, orange, yellow, green, teal, blue, "
                                "purple, pink or gray; empty removes it")
        .flag("--color")
        .omit_empty()};

constexpr std::array changed_title_fields{
    embedded<&ChangedTitle::now>(), computed<&ChangedTitle::digest>("digest", "For `if_match`"),
    field<&ChangedTitle::unreachable>("unreachable", "The coordinators that lack the change").omit_empty()};

}  // namespace

constinit const DocumentType ClusterTitle::document =
    document_type<ClusterTitle>(cluster_title_fields, {.response_name = "ClusterTitle"});
constinit const DocumentType TitleRequest::document = document_type<TitleRequest>(
    title_request_fields, {.request_name = "TitleRequest", .rules = notify_request_rules});
constinit const DocumentType ChangedTitle::document = document_type<ChangedTitle>(changed_title_fields);

std::string ClusterTitle::digest() const {
  return definition_digest(Value{{"title", title}, {"color", color}});
}

std::string ClusterTitle::prefix() const { return title.empty() ? "" : '[' + title + "] "; }

Result<void> TitleRequest::validate() {
  if (!title && !color)
    return fail(Errc::invalid_params, "title and color (--color): give at least one of them");
  if (auto valid = check_title_text(title.value_or("")); !valid) return valid;
  if (!color) return {};
  Result<std::string> normalised = normalised_accent(*color);
  if (!normalised) return fail(normalised.error());
  color = *std::move(normalised);
  return {};
}

ClusterTitle TitleRequest::applied_to(ClusterTitle old) const {
  if (title) old.title = *title;
  if (color) old.color = *color;
  return old;
}

}  // namespace p2p
