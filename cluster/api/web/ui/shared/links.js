// Links to the pages of a zone.

/** @param {string} apex */
export const zoneLink = (apex) => `#/zones/${encodeURIComponent(apex)}`;
