// Tells the server the browser's time zone. The sign-in page runs this script, so all later pages show local times.

document.cookie = `tessera_zone=${Intl.DateTimeFormat().resolvedOptions().timeZone}; Max-Age=31536000; Path=/; SameSite=Lax`;
