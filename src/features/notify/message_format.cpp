#include "notify/message_format.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/text/text_encoding.hpp"

namespace p2p {
namespace {

constexpr const char* message_link_title = "Open the dashboard";

std::string with_each_replaced(std::string text, std::string_view from, std::string_view to) {
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
  return text;
}

/// A message may have been queued for another format.
std::string fitted_chat_text(std::string text, MessageFormat format) {
  constexpr std::string_view note = "...\nthe rest does not fit; see p2p_admin status and p2p_admin jobs";
  const std::size_t limit = message_text_limit(format);
  if (text.size() <= limit) return text;
  text.resize(valid_utf8_bytes(text.substr(0, limit - note.size())));
  return text.append(note);
}

/// It can end neither a header nor a chat's markup. Empty if there is none.
std::string link_in_message(const Value& message) {
  if (!message["link"].is_string()) return "";
  std::string link;
  for (const char c : message["link"].as_string()) {
    if (c <= ' ' || c > '~' || std::string_view("<>|`\"\\").contains(c))
      link += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    else
      link += c;
  }
  return link.size() <= max_message_link ? link : "";
}

std::string chat_code_block(const std::string& text) { return "```\n" + text + "\n```"; }

/// The link is an attachment, because programs expect `text` to be one code block.
Value slack_body(Value message, const std::string& text, const std::string& link) {
  message.set("text", chat_code_block(text)).set("parse", "none").set("unfurl_links", false);
  if (link.empty()) return message;
  const Value attachment{{"fallback", link}, {"title", message_link_title}, {"title_link", link}};
  return message.set("attachments", Array(1, attachment));
}

/// Angle brackets prevent a preview of the link.
Value discord_body(const std::string& text, const std::string& link) {
  return {{"content", chat_code_block(text) + (link.empty() ? "" : "\n<" + link + '>')},
          {"allowed_mentions", Value::object().set("parse", Value::array())}};
}

Value google_chat_body(const std::string& text, const std::string& link) {
  const std::string last_line = link.empty() ? "" : fmt::format("\n<{}|{}>", link, message_link_title);
  return Value::object().set("text", chat_code_block(text) + last_line);
}

/// Unlike a TextBlock, a TextRun has no Markdown. It still expands {{DATE(...)}}.
Array teams_paragraphs(std::string_view text) {
  constexpr std::size_t max_paragraphs = 100;  // each adds 70 bytes, and Teams accepts 28 KB
  Array paragraphs;
  while (!text.empty()) {
    const std::string line(paragraphs.size() + 1 < max_paragraphs ? text.substr(0, text.find('\n')) : text);
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    const Value run{{"type", "TextRun"}, {"text", with_each_replaced(line, "{", "{\u200B")}};
    paragraphs.push_back(Value{{"type", "RichTextBlock"}, {"inlines", Array(1, run)}});
  }
  return paragraphs;
}

Value teams_body(const std::string& text, const std::string& link) {
  Value card{{"type", "AdaptiveCard"}, {"version", "1.2"}, {"body", teams_paragraphs(text)}};
  const Value button{{"type", "Action.OpenUrl"}, {"title", message_link_title}, {"url", link}};
  if (!link.empty()) card.set("actions", Array(1, button));
  const Value attachment{{"contentType", "application/vnd.microsoft.card.adaptive"}, {"content", card}};
  return {{"type", "message"}, {"attachments", Array(1, attachment)}};
}

}  // namespace

std::size_t message_text_limit(MessageFormat format) {
  constexpr std::size_t markup = 30;
  // Slack splits a text at 4000 characters. Telegram, Google Chat and ntfy accept 4096.
  const std::size_t whole = format == MessageFormat::discord ? 2000 : 4000;
  return whole - max_message_link - markup;
}

FormattedMessage format_message(MessageFormat format, const Value& message) {
  const std::string text = fitted_chat_text(inert_chat_text(message["text"].as_string()), format);
  const std::string link = link_in_message(message);
  switch (format) {
    case MessageFormat::json: return {json::dump(slack_body(message, text, link))};
    case MessageFormat::discord: return {json::dump(discord_body(text, link))};
    case MessageFormat::teams: return {json::dump(teams_body(text, link))};
    case MessageFormat::google_chat: return {json::dump(google_chat_body(text, link))};
    case MessageFormat::ntfy:
      return {text, "Content-Type: text/plain; charset=utf-8\r\n" +
                        (link.empty() ? "" : "X-Click: " + link + "\r\n")};
    case MessageFormat::get: break;
  }
  return {"", "Cache-Control: no-cache\r\n"};
}

/// Telegram finds the link by itself. As an entity or a button, a host that it dislikes would fail the message.
FormattedMessage telegram_message(Value chat, const Value& message) {
  std::string text = fitted_chat_text(message["text"].as_string(), MessageFormat::json);
  int utf16_length = 0;
  for (const char c : text)
    if (const auto byte = static_cast<unsigned char>(c); (byte & 0xC0U) != 0x80)
      utf16_length += byte >= 0xF0 ? 2 : 1;
  const Value block{{"type", "pre"}, {"offset", 0}, {"length", utf16_length}};
  if (const std::string link = link_in_message(message); !link.empty()) {
    text += '\n' + link;
    chat.set("link_preview_options", Value::object().set("is_disabled", true));
  }
  return {json::dump(chat.set("text", text).set("entities", Array(1, block)))};
}

std::string inert_chat_text(std::string text) {
  // Slack's escapes would stay visible in Mattermost. U+200B is a space without width.
  for (const auto& [from, to] :
       {std::pair{"<", "‹"}, {">", "›"}, {"`", "'"}, {"@", "@\u200B"}, {"://", ":\u200B//"}})
    text = with_each_replaced(std::move(text), from, to);
  return text;
}

}  // namespace p2p
