#include "cluster/member_tags.hpp"

namespace p2p {
namespace {

/// node_tag_keys.size() for any other key.
std::size_t position_of(std::string_view key) {
  std::size_t position = 0;
  while (position < node_tag_keys.size() && node_tag_keys[position] != key) ++position;
  return position;
}

/// Only digits and punctuation sort before "@", so this reads fewer entries than a search of the tree.
const std::string* find_at_tag(const gossip::Tags& tags, std::string_view key) {
  for (const auto& [name, text] : tags)
    if (name >= key) return name == key ? &text : nullptr;
  return nullptr;
}

}  // namespace

MemberTags::MemberTags(std::shared_ptr<const gossip::Tags> tags) {
  Content content{.all = std::move(tags)};
  for (const auto& [key, text] : *content.all) {
    if (const std::size_t position = position_of(key); position < node_tag_keys.size())
      content.of_node[position] = text;
    if (key.starts_with('@')) content.has_at_tags = true;
  }
  content_ = std::make_shared<const Content>(std::move(content));
}

const gossip::Tags& MemberTags::all() const {
  static const gossip::Tags none;
  return content_ ? *content_->all : none;
}

bool MemberTags::contains(std::string_view key) const {
  if (!key.starts_with('@')) return all().contains(key);
  return content_ && content_->has_at_tags && find_at_tag(all(), key) != nullptr;
}

std::string_view MemberTags::value(std::string_view key) const {
  if (!content_ || (key.starts_with('@') && !contains(key))) return {};
  if (const std::size_t position = position_of(key); position < node_tag_keys.size())
    return content_->of_node[position];
  const auto found = find(key);
  return found == end() ? std::string_view() : found->second;
}

void MemberTags::set(std::string_view key, std::string value) {
  gossip::Tags changed = all();
  changed[std::string(key)] = std::move(value);
  *this = std::move(changed);
}

}  // namespace p2p
