/** iPadOS presents itself as macOS, but has a touch screen. */
export const isIOS = (): boolean =>
  /iPhone|iPad/.test(navigator.userAgent) || (/Macintosh/.test(navigator.userAgent) && navigator.maxTouchPoints > 1);

export const isMobile = (): boolean => isIOS() || /Android/.test(navigator.userAgent);

export const isFirefox = (): boolean => /Firefox\//.test(navigator.userAgent);
