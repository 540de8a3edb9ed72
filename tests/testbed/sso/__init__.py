"""Identity providers, and logins through them."""
