/** iPadOS presents itself as macOS, but has a touch screen. */
export const isIOS = (): boolean =>
  /iPhone|iPad/.test(navigator.userAgent) || (/Macintosh/.test(navigator.userAgent) && navigator.maxTouchPoints > 1);

export const isMobile = (): boolean => isIOS() || /Android/.test(navigator.userAgent);

/** Safari, and every browser on iOS. */
export const isWebKit = (): boolean => isIOS() || /^(?!.*(Chrom|Android)).*Safari\//.test(navigator.userAgent);

export const isFirefox = (): boolean => /Firefox\//.test(navigator.userAgent);
